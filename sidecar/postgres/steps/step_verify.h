#pragma once
/* Verifies after a reload that the written settings are in effect. The signal alone proves nothing,
 * because PostgreSQL ignores all of its files if one has an error. */
#include "sidecar/postgres/steps/op.h"

/* STEP_RELOAD: call before the signal, so that the reload can be recognized. */
void pg_note_load_time(struct pg_op *op, op_fn *then);
/* Calls then() once the reload is in effect. If an error in the files blocks the reload, rewrite()
 * (may be NULL) writes them without the cause and reloads again. */
void pg_verify_reload(struct pg_op *op, op_fn *rewrite, op_fn *then);
