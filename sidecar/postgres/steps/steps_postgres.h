#pragma once
/* Executes the steps that concern PostgreSQL and the guard. core/plan/plan.h defines what the success of
 * each step means, and the planner decides their order. */
#include "sidecar/core/plan/step_op.h"
#include "sidecar/postgres/postgres.h"

struct steps_postgres;

/* `postgres` is borrowed and outlives the steps. */
struct steps_postgres *steps_postgres_new(struct postgres *postgres);
/* Also frees a running operation, without calling its `done`. Accepts NULL and returns NULL. */
struct steps_postgres *steps_postgres_free(struct steps_postgres *steps);

/* Returns whether this module executes steps of `kind`. Others are etcd steps, or only wait for a
 * condition. */
bool steps_postgres_handles(enum step_kind kind);
/* Starts the operation. Never NULL; failures come through `done`. */
struct step_op *steps_postgres_start(struct steps_postgres *steps, const struct step_call *call);
