#pragma once
/* Starts and cancels the operations of the running plan, as the state machine's effects request
 * (core/machine.h), and logs plans and steps. It makes no decisions. */
#include "sidecar/act/steps_dcs.h"
#include "sidecar/core/machine.h"
#include "sidecar/hooks/script.h"
#include "sidecar/postgres/steps/steps_postgres.h"

struct runner;

struct runner_spec {
    struct machine *machine; /* only run.memory is written, by the operations */
    struct steps_dcs *dcs;
    struct steps_postgres *postgres;
    struct scripts *scripts;
    machine_send_fn *send; /* receives the end of each operation */
    void *arg;
};

struct runner *runner_new(const struct runner_spec *spec);
/* Cancels the operation in progress. */
struct runner *runner_free(struct runner *runner);

/* Logs the result of the plan step that has ended, and frees its operation. */
void runner_end_step(struct runner *runner, const struct ended *end);
/* Starts the operation of the plan's current step. `first` is true if the plan has just begun. */
void runner_start_step(struct runner *runner, bool first);
