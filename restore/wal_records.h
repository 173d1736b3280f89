#pragma once
/* Runs pg_waldump on fetched WAL files. */
#include "cluster/wal_record.h"
#include "postgres/waldump.h"
#include "restore/recovery.h"

typedef void wal_record_fn(void *arg, const struct wal_record *record);

/* Passes each record on, with times in UTC. The WAL may end before the query does. ERR_PROTOCOL: a line
 * was not understood, and the records after it were left out. */
enum err_code wal_records_read(const struct recovery *recovery, const struct waldump_query *query,
                               wal_record_fn *visit, void *arg, struct err *err);
