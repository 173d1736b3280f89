#pragma once
/* The bootstrap method "restore": pgvigil-restore makes the first data directory from a pgBackRest
 * repository. */
#include "sidecar/postgres/steps/op.h"

/* Returns whether the built-in restore method is configured. A bootstrap.restore section with a
 * command is a user's own method. */
bool restore_is_bootstrap_method(const struct config_bootstrap *bootstrap);

/* Fills <data>.new and calls `restored`, or fails the operation. `password_file` holds the
 * superuser's password, if there is one. */
void restore_run(struct pg_op *op, const char *password_file, op_fn *restored);

/* Reports the error at once (alarm operation-failed), but fails the step only after a pause. */
void bootstrap_fail_after_backoff(struct pg_op *op, const char *headline, const char *cause,
                                  size_t len, bool capped);
/* That pause, after an attempt of the given duration. */
int64_t bootstrap_pause_ms(int64_t attempt_ms, bool capped);

/* Logs a line from pgvigil-restore, and publishes it if it reports progress. */
op_line_fn restore_note_output;
