#pragma once
/* Runs pg_waldump on pg_wal along a timeline history, whereas it would read only one timeline. */
#include "sidecar/postgres/steps/op.h"

struct waldump {
    struct timeline history;
    uint64_t segment_size;
    lsn_t start, end;   /* end UINT64_MAX: as far as the WAL goes */
    const char *filter; /* an option such as --rmgr=XLOG; not copied */
    op_line_fn *record;
    void (*done)(struct pg_op *op, bool complete);
};

void pg_waldump(struct pg_op *op, const struct waldump *waldump);
