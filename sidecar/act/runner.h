#pragma once
/* Starts and cancels the operations of the running plan as the machine's effects say (core/machine.h),
 * and logs plans and steps. It decides nothing. */
#include "sidecar/act/steps_store.h"
#include "sidecar/core/machine.h"
#include "sidecar/hooks/steps_script.h"
#include "sidecar/postgres/steps/steps_postgres.h"

struct runner;

struct runner_spec {
    struct machine *machine; /* only run.memory is written, by the operations */
    struct steps_store *store;
    struct steps_postgres *postgres;
    struct scripts *scripts;
    machine_send_fn *send; /* the end of each operation */
    void *arg;
};

struct runner *runner_new(const struct runner_spec *spec);
/* Cancels the operation under way. */
struct runner *runner_free(struct runner *runner);

/* effects.ended. */
void runner_end_step(struct runner *runner, const struct ended *end);
/* effects.start_step; `first`: effects.plan_began. */
void runner_start_step(struct runner *runner, bool first);
