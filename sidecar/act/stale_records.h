#pragma once
/* Deletes the etcd keys that only a pgvigil leader maintains (its lease and renewal records, the
 * confirmed WAL position and the archive ledger) once Patroni leads. Left in place, they would make
 * a standby retain WAL indefinitely, ignore its failsafe acknowledgements, and report a gap in the
 * archive or refuse a promotion later. */
#include "etcd/kv.h"
#include "loop/loop.h"
#include "sidecar/core/view/view.h"
#include "sidecar/observe/cluster.h"

struct stale_records;

struct stale_records *stale_records_new(struct loop *loop, struct etcd *etcd,
                                        struct cluster *cluster);
struct stale_records *stale_records_free(struct stale_records *records);

/* Deletes those keys if the leader runs Patroni. Called in every cycle. */
void stale_records_delete_if_needed(struct stale_records *records, const struct view *view);
