#pragma once
/* Finds the etcd members whose disks are slow, from the times of WAL flushes in their /metrics.
 * These are costly for etcd to produce, so they are read rarely unless requests are failing. */
#include "sidecar/etcd_member/member_io.h"

struct flush_watch;

/* Borrows `io`. Triggers the cycle after each reading. A witness reads nothing. */
struct flush_watch *flush_watch_new(const struct member_io *io);
void flush_watch_free(struct flush_watch *watch);

/* Reads the metrics at once, and often for the next few seconds. */
void flush_watch_hurry(struct flush_watch *watch);
/* Sets `flushes` of each configured member. */
void flush_watch_fill_view(const struct flush_watch *watch, struct member_view *view);
