#include "sidecar/hooks/steps_script.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/mem.h"

struct script_op {
    struct step_op base; /* must be first: the owner frees the operation through it */
    struct scripts *scripts;
    struct script *script;
    enum script_slot slot;
    const char *name;
    struct mono deadline;
};

static void free_script_op(struct step_op *base)
{
    struct script_op *op = (struct script_op *)base;
    if (script_pid(op->script) != 0 && !mono_before(loop_now(op->scripts->loop), op->deadline))
        (void)snprintf(op->scripts->failure[op->slot], LIMIT_REASON,
                       "%s did not finish in time and was killed", op->name);
    script_free(op->script);
    free(op);
}

bool steps_script_has(enum step_kind kind)
{
    return kind == STEP_PRE_PROMOTE || kind == STEP_BEFORE_STOP;
}

struct step_op *steps_script_start(struct scripts *scripts, const struct step_call *call)
{
    const struct config_scripts *commands = &(*scripts->config)->scripts;
    bool promotes = call->step->kind == STEP_PRE_PROMOTE;
    const char *command = promotes ? commands->pre_promote : commands->before_stop;
    struct script_op *op = mem_struct(struct script_op);
    op->base.free = free_script_op;
    op->scripts = scripts;
    op->slot = promotes ? SCRIPT_PRE_PROMOTE : SCRIPT_BEFORE_STOP;
    op->name = step_name(call->step->kind);
    op->deadline = call->deadline;
    const struct script_spec spec = {
        .slot = op->slot,
        .name = op->name,
        .command = command != NULL ? command : "true", /* a reload may have removed the command */
        .done = call->done,
        .arg = call->arg,
    };
    op->script = script_start(scripts, &spec);
    return &op->base;
}
