#pragma once
/* An operation's requests to the guard. Private to op.c and steps_postgres.c. */
#include <assert.h>
#include <stdlib.h>

#include "base/mem.h"
#include "sidecar/postgres/steps/op.h"

/* A guard request cannot be cancelled, so its ticket outlives the operation. `op` is then NULL. */
struct op_ticket {
    struct pg_op *op;
    op_after_fn *after;
};

static inline void on_guard(void *arg, enum err_code code, const struct err *err)
{
    struct op_ticket *ticket = arg;
    struct pg_op *op = ticket->op;
    op_after_fn *after = ticket->after;
    free(ticket);
    if (op == NULL)
        return;
    op->ticket = NULL;
    after(op, code, err);
}

static inline struct op_ticket *new_ticket(struct pg_op *op, op_after_fn *after)
{
    struct op_ticket *ticket = mem_struct(struct op_ticket);
    assert(op->ticket == NULL);
    ticket->op = op;
    ticket->after = after;
    op->ticket = ticket;
    return ticket;
}

/* G3: a guard holds the lock until it exits, and a disconnected guard may have exited. */
static inline bool lock_is_ours(const struct pg_op *op)
{
    return op_guard(op)->connected && op_guard(op)->lock_held;
}
