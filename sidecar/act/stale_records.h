#pragma once
/* Deletes the holder record, the renewal record, the confirmed position and the archive ledger once
 * Patroni leads. Patroni maintains none of them. Left in place, they would
 * make a standby retain WAL indefinitely, ignore its failsafe acknowledgements, and report a gap in
 * the archive or refuse a promotion later. */
#include "etcd/kv.h"
#include "loop/loop.h"
#include "sidecar/core/view.h"
#include "sidecar/observe/cluster.h"

struct stale_records;

struct stale_records *stale_records_new(struct loop *loop, struct etcd *etcd,
                                        struct cluster *cluster);
struct stale_records *stale_records_free(struct stale_records *records);

/* Called in every cycle. */
void stale_records_update(struct stale_records *records, const struct view *view);
