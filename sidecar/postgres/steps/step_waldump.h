#pragma once
/* Runs pg_waldump for the steps. */
#include "cluster/wal_record.h"
#include "postgres/waldump.h"
#include "sidecar/postgres/steps/op.h"

typedef void op_record_fn(struct pg_op *op, const struct wal_record *record);

enum { WALDUMP_EXIT_UNREADABLE = 256 }; /* no program has this exit code */

/* Reads one timeline, by default in pg_wal. `record` may be NULL. If a line is not understood, `after`
 * gets WALDUMP_EXIT_UNREADABLE. */
void pg_run_waldump(struct pg_op *op, struct waldump_query query, op_record_fn *record,
                    op_tool_fn *after);

/* Reads a stopped server's last timeline, from the latest checkpoint to `end`. `record` (may be NULL)
 * gets the records of the resource manager XLOG. */
void pg_read_wal_up_to(struct pg_op *op, lsn_t end, op_record_fn *record, op_tool_fn *after);

struct waldump {
    struct timeline history;
    uint64_t segment_size;
    lsn_t start, end;    /* end UINT64_MAX: as far as the WAL goes */
    const char *manager; /* whose records are wanted; not copied. NULL: only the first record is */
    op_record_fn *record;
    void (*done)(struct pg_op *op, bool complete);
};

/* Reads pg_wal along a timeline history. */
void pg_waldump(struct pg_op *op, const struct waldump *waldump);
