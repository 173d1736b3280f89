#pragma once
/* The operations of the steps that concern Postgres and the guard (core/plan.h says what success of
 * each means). Built on postgres/; the orders of steps are the planner's business. */
#include "sidecar/core/step_op.h"
#include "sidecar/postgres/postgres.h"

struct steps_postgres;

/* `postgres` is borrowed and outlives the steps. */
struct steps_postgres *steps_postgres_new(struct postgres *postgres);
/* Frees what is under way, whose `done` is not called then; NULL is fine; returns NULL. */
struct steps_postgres *steps_postgres_free(struct steps_postgres *steps);

/* False for the store and for PostgreSQL alike: the step is only a condition. */
bool steps_postgres_has(enum step_kind kind);
/* Starts the operation. Never NULL; failures come through `done`. */
struct step_op *steps_postgres_start(struct steps_postgres *steps, const struct step_call *call);
