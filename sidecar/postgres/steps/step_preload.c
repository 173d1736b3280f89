#include "sidecar/postgres/steps/step_preload.h"

#include <string.h>

#include "base/clean.h"
#include "base/log.h"
#include "base/text.h"
#include "sidecar/postgres/steps/step_program.h"

enum {
    POLL_MS = 10,
    START_RESERVE_MS = 3000, /* of the step's time, for the start itself */
    LIST_MAX = 8192,         /* leaves room in the guard's frame */
};

struct preload {
    struct commit_library *library;
    op_fn *then;
    char path[LIMIT_PATH];
    const char *option; /* for the trial, and then for the start; NULL: none */
};

void pg_add_commit_library(struct pg_op *op, struct arguments *argv)
{
    if (op_state(op, struct preload)->option != NULL)
        arguments_add(argv, "%s", op_state(op, struct preload)->option);
}

static void start_without(struct pg_op *op, const char *why)
{
    struct preload *preload = op_state(op, struct preload);
    log_warn("starting PostgreSQL without the commit library: %s", why);
    (void)text_copy(preload->library->failure, sizeof(preload->library->failure), why);
    preload->option = NULL;
    preload->then(op);
}

/* Runs the postmaster's own command with -C, through `script`. */
static void show_parameter(struct pg_op *op, const char *script, const char *name,
                           op_tool_fn *after)
{
    auto_arguments struct arguments postmaster = { .n = 0 }, argv = { .n = 0 };
    pg_make_postmaster_argv(op, op->step.kind == STEP_START_PRIMARY, &postmaster);
    arguments_add(&argv, "-c");
    arguments_add(&argv, "%s", script);
    arguments_add(&argv, "sh");
    for (size_t i = 0; i < postmaster.n; i++)
        arguments_add(&argv, "%s", postmaster.item[i]);
    pg_add_commit_library(op, &argv);
    arguments_add(&argv, "-C");
    arguments_add(&argv, "%s", name);
    op_run_command_until(op, mono_add(op->deadline, -START_RESERVE_MS), "/bin/sh",
                         (const char *const *)argv.item, after);
}

static void after_trial(struct pg_op *op, const struct tool_result *result)
{
    struct err err = { .code = ERR_OK };
    if (tool_check_result(result, "postgres -C shared_memory_size", &err) == ERR_OK)
        op_state(op, struct preload)->then(op);
    else
        start_without(op, err.text);
}

/* PostgreSQL loads the libraries before it computes shared_memory_size. */
static void after_list_read(struct pg_op *op, const struct tool_result *result)
{
    struct preload *preload = op_state(op, struct preload);
    struct err err = { .code = ERR_OK };
    if (tool_check_result(result, "postgres -C shared_preload_libraries", &err) != ERR_OK) {
        start_without(op, err.text);
        return;
    }
    size_t len = strlen(result->output);
    if (len == 0 || len > LIST_MAX) {
        start_without(op, "shared_preload_libraries is unreadable or longer than 8 kB");
        return;
    }
    /* The library removes its item and one character before it, and so restores even a blank list. */
    const char *separator = len == 1 ? "" : strspn(result->output, " \t\r\n") == len ? " " : ",";
    auto_text struct text option =
        text_newf(LIMIT_FRAME, "--shared_preload_libraries=%.*s%s\"%s\"", (int)len - 1,
                  result->output, separator, preload->path);
    preload->option = op_keep_text(op, text_str(&option));
    show_parameter(op, "exec \"$@\"", "shared_memory_size", after_trial);
}

/* Only PostgreSQL knows every source of the user's value. The guard would mix messages into it. */
static void read_list(struct pg_op *op)
{
    if (tools_busy(op->server->tools))
        op_run_after(op, POLL_MS, read_list);
    else
        show_parameter(op, "exec \"$@\" 2>/dev/null", "shared_preload_libraries", after_list_read);
}

void pg_try_commit_library(struct pg_op *op, struct commit_library *library, op_fn *then)
{
    struct preload *preload = op_state(op, struct preload);
    *preload = (struct preload){ library, then };
    library->failure[0] = '\0';
    if (commit_library_is_wanted(op->conf) &&
        commit_library_find(op->server, tools_version(op->server->tools), preload->path))
        read_list(op);
    else
        then(op);
}
