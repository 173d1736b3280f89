#pragma once
/* Adds the commit library to a start's shared_preload_libraries, if PostgreSQL can load it (S12). */
#include "sidecar/postgres/commit_library.h"
#include "sidecar/postgres/steps/op.h"
#include "sidecar/postgres/steps/options.h"

/* Tries the library on the files that were just written, and calls `then` whatever the result. */
void pg_try_commit_library(struct pg_op *op, struct commit_library *library, op_fn *then);
/* Appends the option that loads it, if that trial has succeeded. */
void pg_add_commit_library(struct pg_op *op, struct arguments *argv);
