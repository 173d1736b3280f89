#include "sidecar/hooks/script.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/clean.h"
#include "base/env_filter.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/priority.h"
#include "loop/process.h"
#include "settings/command.h"

struct script {
    struct scripts *scripts;
    enum script_slot slot;
    const char *name;
    step_done_fn *done;
    void *arg;
    struct process *process; /* NULL: not running */
    struct source *finish;
    struct err err;
};

static void finish(void *arg)
{
    const struct script *script = arg;
    const struct err err = script->err;
    (void)text_copy(script->scripts->failure[script->slot], LIMIT_REASON, err.text);
    if (err.code == ERR_OK)
        log_info("script: %s completed", script->name);
    else
        log_warn("script: %s", err.text);
    script->done(script->arg, err.code, &err);
}

static void on_exit_of_script(void *arg, const struct process_result *result)
{
    struct script *script = arg;
    if (result->term_signal != 0)
        (void)err_set(&script->err, ERR_SYSTEM, "%s was terminated by signal %d", script->name,
                      result->term_signal);
    else if (result->exit_code != 0)
        (void)err_set(&script->err, ERR_SYSTEM, "%s exited with status %d", script->name,
                      result->exit_code);
    script->process = process_free(script->process);
    source_trigger(script->finish);
}

static void log_script_output(void *arg, const char *line)
{
    const struct script *script = arg;
    auto_free char *printable = mem_strdup(line);
    text_make_printable(printable);
    log_info("script: %s: %s", script->name, printable);
}

/* Returns the environment without the sidecar's own variables, which hold passwords. The strings
 * are borrowed. */
static const char **script_environment(void)
{
    static const char *const own[] = { "PATRONI_", "PGVIGIL_", "_PGVIGIL_",
                                       "NOTIFY_SOCKET=", NULL };
    size_t n = 0;
    while (environ[n] != NULL)
        n++;
    const char **env = mem_array(n + 1, sizeof(*env));
    n = 0;
    for (char *const *variable = environ; *variable != NULL; variable++)
        if (!env_has_prefix(*variable, own))
            env[n++] = *variable;
    return env;
}

/* Starts the command through /bin/sh, so that a script on a hung file system blocks the child and
 * not the event loop. The shell only executes the program; it does not interpret the arguments. */
static enum err_code spawn_command(struct script *script, const struct text_list *command_argv,
                                   const char *const *args)
{
    const char *argv[LIMIT_ARGV + 1] = { "/bin/sh", "-c", "exec \"$@\"", script->name };
    size_t n = 4;
    for (size_t i = 0; i < command_argv->n; i++)
        argv[n++] = command_argv->item[i];
    for (; args != NULL && *args != NULL; args++)
        argv[n++] = *args;
    auto_free const char **env = script_environment();
    const struct process_spec spec = { .argv = argv,
                                       .env = env,
                                       .deadline = MONO_NEVER,
                                       .line = log_script_output,
                                       .done = on_exit_of_script,
                                       .arg = script };
    enum err_code code =
        process_start(script->scripts->loop, &spec, &script->process, &script->err);
    /* posix_spawn cannot set it. The group includes whatever the script has started meanwhile. */
    if (code == ERR_OK)
        (void)setpriority(PRIO_PGRP, (id_t)process_id(script->process),
                          priority_workload_nice(getpriority(PRIO_PROCESS, 0)));
    return code;
}

struct script *script_start(struct scripts *scripts, const struct script_spec *spec)
{
    struct script *script = mem_struct(struct script);
    struct text_list command_argv = { .n = 0 };
    *script = (struct script){ .scripts = scripts,
                               .slot = spec->slot,
                               .name = spec->name,
                               .done = spec->done,
                               .arg = spec->arg };
    script->finish = loop_defer(scripts->loop, finish, script);
    if (command_split(spec->command, &command_argv, &script->err) != ERR_OK ||
        spawn_command(script, &command_argv, spec->args) != ERR_OK) {
        (void)err_wrap(&script->err, "%s", spec->name);
        source_trigger(script->finish);
    }
    text_list_done(&command_argv);
    return script;
}

int script_pid(const struct script *script)
{
    return script->process != NULL ? process_id(script->process) : 0;
}

struct script *script_free(struct script *script)
{
    if (script == NULL)
        return NULL;
    if (script->process != NULL)
        log_warn("script: killing %s, which is still running", script->name);
    process_free(script->process);
    source_free(script->finish);
    free(script);
    return NULL;
}

void scripts_add_alarm(const struct scripts *scripts, struct alarms *alarms)
{
    for (enum script_slot slot = 0; slot < SCRIPT_SLOT_MAX; slot++) {
        if (scripts->failure[slot][0] == '\0')
            continue;
        alarm_raise(alarms, ALARM_SCRIPT_FAILED,
                    "%s; its output is in the sidecar's log. Correct the script, then run "
                    "\"pgvigilctl reload\" to clear this alarm",
                    scripts->failure[slot]);
        return;
    }
}

void scripts_forget_failures(struct scripts *scripts)
{
    for (enum script_slot slot = 0; slot < SCRIPT_SLOT_MAX; slot++)
        scripts->failure[slot][0] = '\0';
}

/* ---- scripts as plan steps ---- */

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

bool steps_script_handles(enum step_kind kind)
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
