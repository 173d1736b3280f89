#pragma once
/* The bootstrap method "import": after initdb, pgvigil-upgrade copies another server's databases
 * into the staging directory. Like any new cluster, it counts only once it is marked as complete. */
#include "sidecar/postgres/steps/op.h"

/* A bootstrap.import section with a command is a user's own method. */
bool import_is_bootstrap_method(const struct config_bootstrap *bootstrap);

/* Calls `imported`, or removes the new cluster and fails the operation. */
void import_into_new_cluster(struct pg_op *op, bool *was_long, op_fn *imported);

/* Records in *was_long whether a failed attempt was long, and returns whether the pause after it is
 * capped. Long attempts that keep failing must not occupy the source most of the time. */
bool import_note_failure(bool *was_long, int64_t attempt_ms);
