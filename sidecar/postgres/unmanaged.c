#include "sidecar/postgres/unmanaged.h"

#include <stdlib.h>

#include "base/log.h"
#include "base/mem.h"

enum {
    CHECK_INTERVAL_MS = 1000,
    CHECK_TIMEOUT_MS = 3000,
    /* Delay of the first check after the server stops. The guard runs one command at a time, and
     * those of a failover come first. */
    FIRST_CHECK_MS = 200,
    VALID_MS = 5000,
};

struct unmanaged {
    const struct pg_server *server;
    struct datadir_scan *scan;
    struct tool_call *tool;
    struct mono check_at;
    bool running;
    bool known; /* the last check succeeded, and is not out of date */
    struct mono valid_until;
};

struct unmanaged *unmanaged_new(const struct pg_server *server, struct datadir_scan *scan)
{
    struct unmanaged *unmanaged = mem_struct(struct unmanaged);
    *unmanaged = (struct unmanaged){ .server = server, .scan = scan };
    return unmanaged;
}

void unmanaged_free(struct unmanaged *unmanaged)
{
    tool_call_free(unmanaged->tool);
    free(unmanaged);
}

bool unmanaged_running(const struct unmanaged *unmanaged)
{
    return unmanaged->running;
}

void unmanaged_set_running(struct unmanaged *unmanaged, bool running)
{
    unmanaged->valid_until = mono_add(loop_now(unmanaged->server->loop), VALID_MS);
    if (!unmanaged->known)
        pg_server_changed(unmanaged->server);
    unmanaged->known = true;
    if (running == unmanaged->running)
        return;
    unmanaged->running = running;
    if (running)
        log_warn("a PostgreSQL server that the guard did not start is running on %s",
                 unmanaged->server->paths.data);
    datadir_changed(unmanaged->scan);
}

static void on_postmaster_checked(void *arg, const struct tool_result *result)
{
    struct unmanaged *unmanaged = arg;
    bool childless = guard_client_status(unmanaged->server->guard)->child == GUARD_CHILD_NONE;
    if (childless && result->code == ERR_OK && result->exit_code == 0)
        unmanaged_set_running(unmanaged, result->output[0] != '\0');
    else
        unmanaged->known = false;
    unmanaged->tool = tool_call_free(unmanaged->tool);
}

/* Reports in the view whether an unmanaged server runs. One that was found counts as running until
 * a check finds none. The result does not expire while another command delays the checks. */
static void fill_unmanaged_view(struct unmanaged *unmanaged, struct view *view)
{
    const struct probe_state *probe = probe_state(unmanaged->server->probe);
    bool answers = unmanaged->running && probe->queryable;
    if (!mono_before(view->now, unmanaged->valid_until) && !tools_busy(unmanaged->server->tools))
        unmanaged->known = false;
    if (unmanaged->known || unmanaged->running)
        view->pg.down.unmanaged = fact_of(unmanaged->running);
    if (answers)
        view->pg.down.unmanaged_primary = fact_of(!probe->view.in_recovery);
    view->pg.standby.streaming = answers && probe->view.standby.streaming;
}

void unmanaged_update(struct unmanaged *unmanaged, struct view *view)
{
    if (unmanaged->server->state != PG_DOWN) {
        tool_call_free(unmanaged->tool);
        *unmanaged = (struct unmanaged){ .server = unmanaged->server,
                                         .scan = unmanaged->scan,
                                         .check_at = mono_add(view->now, FIRST_CHECK_MS) };
        return;
    }
    fill_unmanaged_view(unmanaged, view);
    /* Skip the check while a step runs a tool: single-user recovery would look like a server. */
    if (!unmanaged->server->paths_valid || mono_before(view->now, unmanaged->check_at) ||
        unmanaged->tool != NULL || tools_busy(unmanaged->server->tools))
        return;
    unmanaged->check_at = mono_add(view->now, CHECK_INTERVAL_MS);
    const char *const args[] = { GUARD_FIND_SERVER, unmanaged->server->paths.data, NULL };
    unmanaged->tool = pg_server_run_program(unmanaged->server, GUARD_PROGRAM, args,
                                            CHECK_TIMEOUT_MS, on_postmaster_checked, unmanaged);
}
