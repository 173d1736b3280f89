#include "sidecar/act/runner.h"

#include <stdlib.h>

#include "base/clean.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "sidecar/core/upgrade/log_names.h"

struct runner {
    struct runner_spec spec;
    struct step_op *op;
};

struct runner *runner_new(const struct runner_spec *spec)
{
    struct runner *runner = mem_struct(struct runner);
    runner->spec = *spec;
    return runner;
}

struct runner *runner_free(struct runner *runner)
{
    if (runner == NULL)
        return NULL;
    step_op_free(runner->op);
    free(runner);
    return NULL;
}

static void log_step_end(const struct view *view, const struct ended *end)
{
    bool failed = end->step == OUTCOME_FAILED;
    const struct log_fields fields = { .action = action_name_in(view, end->action),
                                       .step = step_name_in(view, end->kind),
                                       .outcome = failed ? "failed" : "completed" };
    if (!failed)
        log_with(LOG_LEVEL_DEBUG, fields, "step: %s completed in %d ms", fields.step,
                 (int)end->step_ms);
    else if (end->optional)
        log_with(LOG_LEVEL_WARN, fields,
                 "step: %s failed after %d ms: %s; continuing because the step is optional",
                 fields.step, (int)end->step_ms, end->failure.text);
    else /* log_plan_end also reports this failure */
        log_with(LOG_LEVEL_DEBUG, fields, "step: %s failed after %d ms: %s; aborting plan \"%s\"",
                 fields.step, (int)end->step_ms, end->failure.text, fields.action);
}

static void log_plan_end(const struct view *view, const struct ended *end)
{
    struct log_fields fields = { .action = action_name_in(view, end->action),
                                 .outcome = "completed" };
    if (end->plan == OUTCOME_COMPLETED) {
        log_with(LOG_LEVEL_INFO, fields, "plan: %s completed in %d ms", fields.action,
                 (int)end->plan_ms);
        return;
    }
    bool interrupted = end->plan == OUTCOME_INTERRUPTED;
    fields.step = step_name_in(view, end->kind);
    fields.outcome = interrupted ? "interrupted" : "failed";
    log_with(interrupted ? LOG_LEVEL_INFO : LOG_LEVEL_WARN, fields,
             "plan: %s %s at \"%s\" after %d ms: %s", fields.action, fields.outcome, fields.step,
             (int)end->plan_ms, end->failure.text);
}

void runner_end_step(struct runner *runner, const struct ended *end)
{
    if (end->step != OUTCOME_INTERRUPTED)
        log_step_end(runner->spec.machine->view, end);
    runner->op = step_op_free(runner->op);
    if (end->plan != OUTCOME_NONE)
        log_plan_end(runner->spec.machine->view, end);
}

static void log_plan_start(const struct view *view, const struct plan *plan)
{
    auto_text struct text steps = text_new(LIMIT_LOG_LINE);
    for (size_t i = 0; i < plan->n; i++)
        text_addf(&steps, "%s%s", i > 0 ? ", " : "", step_name_in(view, plan->steps[i].kind));
    log_with(
        LOG_LEVEL_INFO,
        (struct log_fields){ .action = action_name_in(view, plan->action), .outcome = "started" },
        "plan: %s started (steps: %s)", action_name_in(view, plan->action), text_str(&steps));
}

static void on_operation_done(void *arg, enum err_code code, const struct err *err)
{
    const struct runner *runner = arg;
    const struct machine_event event = { MACHINE_OPERATION_ENDED, .operation = { code, err } };
    runner->spec.send(runner->spec.arg, &event);
}

void runner_start_step(struct runner *runner, bool first)
{
    const struct runner_spec *spec = &runner->spec;
    struct run *run = &spec->machine->run;
    if (first) {
        log_plan_start(runner->spec.machine->view, &run->plan);
        steps_dcs_begin_plan(spec->dcs);
    }
    const struct step *step = run_current_step(run);
    const struct step_call call = { step,          spec->machine->view, &run->memory,
                                    run->deadline, on_operation_done,   runner };
    if (steps_dcs_handles(step->kind))
        runner->op = steps_dcs_start(spec->dcs, &call);
    else if (steps_postgres_handles(step->kind))
        runner->op = steps_postgres_start(spec->postgres, &call);
    else if (steps_script_handles(step->kind))
        runner->op = steps_script_start(spec->scripts, &call);
    else
        spec->send(spec->arg, &(struct machine_event){ .kind = MACHINE_NO_OPERATION });
}
