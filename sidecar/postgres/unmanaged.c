#include "sidecar/postgres/unmanaged.h"

#include "base/log.h"
#include "sidecar/postgres/processes.h"
#include "sidecar/postgres/steps/op.h"

enum {
    CHECK_INTERVAL_MS = 1000,
    CHECK_TIMEOUT_MS = 3000,
    /* Delay after the server stops. The guard runs one command at a time, and those of a takeover
     * come first. */
    FIRST_CHECK_MS = 200,
    VALID_MS = 5000,
};

static void set_running(struct postgres *postgres, bool running)
{
    struct unmanaged *unmanaged = &postgres->unmanaged;
    unmanaged->valid_until = mono_add(loop_now(postgres->parts.loop), VALID_MS);
    if (!unmanaged->known)
        postgres_notify_changed(postgres);
    unmanaged->known = true;
    if (running == unmanaged->running)
        return;
    unmanaged->running = running;
    if (running)
        log_warn("a PostgreSQL server that the guard did not start is running on %s",
                 postgres->paths.data);
    postgres_data_changed(postgres);
}

static void on_postmaster_checked(void *arg, const struct tool_result *result)
{
    struct postgres *postgres = arg;
    bool childless = guard_client_status(postgres->parts.guard)->child == GUARD_CHILD_NONE;
    if (childless && result->code == ERR_OK && result->exit_code == 0)
        set_running(postgres, result->output[0] != '\0');
    else
        postgres->unmanaged.known = false;
    postgres->unmanaged.tool = tool_call_free(postgres->unmanaged.tool);
}

/* A server that was found counts as running until a check finds none. A step's long-running command
 * delays the checks, so the last result does not expire while one is running. */
static void fill_unmanaged_view(struct postgres *postgres, struct view *view)
{
    struct unmanaged *unmanaged = &postgres->unmanaged;
    const struct probe_state *probe = probe_state(postgres->probe);
    bool answers = unmanaged->running && probe->queryable;
    if (!mono_before(view->now, unmanaged->valid_until) && !tools_busy(postgres->tools))
        unmanaged->known = false;
    if (unmanaged->known || unmanaged->running)
        view->pg.unmanaged = fact_of(unmanaged->running);
    if (answers)
        view->pg.unmanaged_primary = fact_of(!probe->view.in_recovery);
    view->pg.streaming = answers && probe->view.streaming;
}

void unmanaged_update(struct postgres *postgres, struct view *view)
{
    struct unmanaged *unmanaged = &postgres->unmanaged;
    if (postgres->state != PG_DOWN) {
        tool_call_free(unmanaged->tool);
        *unmanaged = (struct unmanaged){ .check_at = mono_add(view->now, FIRST_CHECK_MS) };
        return;
    }
    fill_unmanaged_view(postgres, view);
    /* A step's own tools, such as single-user recovery, are servers on the directory too. */
    if (!postgres->paths_valid || mono_before(view->now, unmanaged->check_at) ||
        unmanaged->tool != NULL || tools_busy(postgres->tools))
        return;
    unmanaged->check_at = mono_add(view->now, CHECK_INTERVAL_MS);
    const char *const args[] = { "-c", FIND_POSTMASTER, postgres->paths.data, NULL };
    unmanaged->tool = tools_run(
        postgres->tools, &(struct tool_spec){ .program = "/bin/sh",
                                              .args = args,
                                              .deadline = mono_add(view->now, CHECK_TIMEOUT_MS),
                                              .done = on_postmaster_checked,
                                              .arg = postgres });
}

static void after_stop(struct pg_op *op, const struct tool_result *result)
{
    struct err err = { .code = ERR_OK };
    if (tool_check_result(result, "stopping the server that was started by hand", &err) != ERR_OK) {
        op_fail_with(op, err.code, &err);
        return;
    }
    if (result->output[0] != '\0')
        postgres_data_changed(op->pg);
    set_running(op->pg, false);
    op_done(op);
}

void pg_stop_unmanaged(struct pg_op *op)
{
    const char *const args[] = { "-c", STOP_POSTMASTER, op->pg->paths.data, NULL };
    if (op_guard(op)->child != GUARD_CHILD_NONE)
        op_fail(op, ERR_CONFLICT, "PostgreSQL is running under the guard");
    else
        op_tool(op, "/bin/sh", args, NULL, NULL, after_stop);
}
