#pragma once
/* Writes the configuration files for the current role, for the steps that start or reload the
 * server. Call conf_save_previous_role first. */
#include "sidecar/postgres/conf/conf_write.h"
#include "sidecar/postgres/slots/slot_upkeep.h"
#include "sidecar/postgres/steps/op.h"

struct write_request {
    enum conf_signal signal;
    bool starting;
    struct slot_upkeep *slots; /* its staged slot files are written too; may be NULL */
};

/* Suspends the comparison of the files with the disk (conf_begin_write) until `op` is freed. */
void pg_begin_conf_write(struct pg_op *op);
/* Writes the files and validates them with `postgres -C`. Rejected parameters are left out, and the
 * files are written again. */
void pg_write_and_validate_conf(struct pg_op *op, struct write_request request,
                                op_after_fn *when_validated);
/* Handles the result of a write. On an error, restores the previous role, fails the operation and
 * returns false. */
bool op_handle_write_result(struct pg_op *op, enum err_code code, const struct err *err);
