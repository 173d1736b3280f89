#pragma once
/* The arguments and the version of the postgres program that the steps run. */
#include "sidecar/postgres/steps/op.h"
#include "sidecar/postgres/steps/options.h"

/* The postmaster's arguments, including the program. */
void pg_make_postmaster_argv(const struct pg_op *op, bool primary, struct arguments *ret_argv);
/* Calls then() once the version of PostgreSQL's programs is known. The version determines which
 * parameters the files may contain. */
void pg_ensure_version_known(struct pg_op *op, op_fn *then);
/* pg_match_source_version selects the programs of the major version that member step.name runs and
 * calls then(), or fails if they are not installed. `output` is psql's output for PG_SHOW_VERSION
 * on that member. If it has no version, nothing is checked. */
#define PG_SHOW_VERSION "SHOW server_version_num"
void pg_match_source_version(struct pg_op *op, const char *output, op_fn *then);
/* A server before version 17 rejects the session settings of later versions. Returns true, at most
 * once, if the caller should retry with a connection string for pg_source_version. */
bool pg_should_retry_for_older_source(struct pg_op *op, const struct tool_result *result);
int pg_source_version(struct pg_op *op);
