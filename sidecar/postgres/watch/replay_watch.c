#include "sidecar/postgres/watch/replay_watch.h"

#include <stdlib.h>

#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "sidecar/core/view/cluster_kind.h"
#include "sidecar/postgres/version.h"

enum {
    SAMPLE_MS = 2000,
    CANCEL_MS = 300, /* for PostgreSQL's own cancellation, which lets a session live */
    TIMEOUT_MS = 5000,
    DELAYED_MS = 60000, /* a delayed standby under load is not always seen waiting */
};

/* A backend that waits for its client in the middle of a message ignores a cancellation. PostgreSQL
 * names the blockers only if they hold a lock. */
static const char terminate_sql[] =
    "SELECT client.pid, pg_terminate_backend(client.pid)"
    " FROM pg_stat_activity AS client, pg_stat_activity AS startup,"
    " pg_blocking_pids(startup.pid) AS holders"
    " WHERE startup.backend_type = 'startup' AND client.backend_type = 'client backend'"
    " AND client.pid <> pg_backend_pid() AND (client.pid = ANY (holders)"
    " OR (holders = '{}' AND client.wait_event = 'ClientWrite'))";

/* A process handles no barrier while it waits for its client to read, or to authenticate. */
static const char barrier_sql[] =
    "SELECT pid, pg_terminate_backend(pid) FROM pg_stat_activity"
    " WHERE backend_type IN ('client backend', 'walsender') AND (wait_event = 'ClientWrite'"
    " OR (state = 'starting' AND wait_event = 'ClientRead' AND backend_start < now() - '1s'::interval))"
    " AND EXISTS (SELECT FROM pg_stat_activity"
    " WHERE backend_type = 'startup' AND wait_event = 'ProcSignalBarrier')";

struct replay_watch {
    const struct pg_server *server;
    const struct conf_role *role;
    struct session *session;
    struct tool_call *tool;
    lsn_t replayed;
    struct mono sample_at, terminate_at, active_at;
    unsigned long checksum; /* of the last sample at this replay position; 0: none */
    struct replay_meter meter;
    struct mono delayed_until;
};

static void on_sampled(void *arg, const struct tool_result *result)
{
    struct replay_watch *watch = arg;
    unsigned long checksum = result->exit_code == 0 ? strtoul(result->output, NULL, 10) : 0;
    watch->tool = tool_call_free(watch->tool);
    if (checksum == 0)
        return;
    if (watch->checksum != 0 && checksum != watch->checksum)
        watch->active_at = loop_now(watch->server->loop);
    watch->checksum = checksum;
}

static void sample_io_if_due(struct replay_watch *watch, struct mono now)
{
    const char *const args[] = { GUARD_SAMPLE_IO, watch->server->paths.data, NULL };
    if (watch->tool != NULL || mono_before(now, watch->sample_at) ||
        tools_busy(watch->server->tools))
        return;
    watch->sample_at = mono_add(now, SAMPLE_MS);
    watch->tool =
        pg_server_run_program(watch->server, GUARD_PROGRAM, args, TIMEOUT_MS, on_sampled, watch);
}

static void on_terminated(void *arg, const struct session_answer *answer)
{
    struct replay_watch *watch = arg;
    int64_t pause_ms = answer->code == ERR_OK ? CANCEL_MS : SAMPLE_MS;
    if (answer->code != ERR_OK)
        log_warn("could not end the sessions that block the promotion: %s; will retry",
                 answer->err->text);
    for (int row = 0; answer->code == ERR_OK && row < PQntuples(answer->result); row++)
        log_warn("terminated the session with PID %s, which blocked the promotion",
                 PQgetvalue(answer->result, row, 0));
    watch->terminate_at = mono_add(loop_now(watch->server->loop), pause_ms);
    session_close(watch->session);
}

static void end_blockers_if_due(struct replay_watch *watch, const struct view *view, bool stands)
{
    bool cancels = watch->role->cancel_blocking_queries;
    bool conflict = cancels && view->pg.standby.replay_wait == REPLAY_BLOCKED;
    bool barrier = cluster_kind(view)->leader_is_primary &&
                   version_promotes_with_barrier(pg_server_version(watch->server));
    if (!stands || !view->lease.owns_key || !(cancels || barrier))
        watch->terminate_at = mono_add(view->now, CANCEL_MS);
    else if ((conflict || barrier) && !mono_before(view->now, watch->terminate_at) &&
             !session_busy(watch->session))
        session_run(watch->session, conflict ? terminate_sql : barrier_sql, TIMEOUT_MS,
                    on_terminated, watch);
}

static int64_t estimate_replay_ms(struct replay_watch *watch, const struct view *view)
{
    const struct pg_view *pg = &view->pg;
    if (pg->standby.replay_wait == REPLAY_DELAYED)
        watch->delayed_until = mono_add(view->now, DELAYED_MS);
    if (pg->state != PG_UP || !pg->in_recovery || pg->standby.replay_wait != REPLAY_UNKNOWN ||
        view->tags.nofailover || mono_before(view->now, watch->delayed_until)) {
        watch->meter = (struct replay_meter){ .n_samples = 0 };
        return 0;
    }
    const struct replay_sample sample = { probe_state(watch->server->probe)->viewed_at,
                                          pg->position, pg->standby.replayed };
    return replay_meter_add(&watch->meter, sample);
}

void replay_watch_update(struct replay_watch *watch, struct view *view)
{
    const struct pg_view *pg = &view->pg;
    enum replay_wait wait = pg->standby.replay_wait;
    bool stands = pg->state == PG_UP && pg->in_recovery && pg->standby.replayed == watch->replayed;
    watch->replayed = pg->standby.replayed;
    if (!stands || pg->position <= pg->standby.replayed) {
        watch->tool = tool_call_free(watch->tool);
        watch->checksum = 0;
        watch->sample_at = mono_add(view->now, SAMPLE_MS);
    } else if (wait == REPLAY_BLOCKED || wait == REPLAY_PAUSED) {
        watch->active_at = view->now;
    } else if (wait == REPLAY_UNKNOWN) {
        sample_io_if_due(watch, view->now);
    }
    end_blockers_if_due(watch, view, stands);
    view->pg.stall.startup_active_at = watch->active_at;
    view->pg.standby.replay_ms = estimate_replay_ms(watch, view);
}

struct replay_watch *replay_watch_new(const struct pg_server *server, const struct conf_role *role)
{
    struct replay_watch *watch = mem_struct(struct replay_watch);
    watch->server = server;
    watch->role = role;
    watch->session = pg_server_audited_session(server, "-c statement_timeout=4000");
    return watch;
}

struct replay_watch *replay_watch_free(struct replay_watch *watch)
{
    if (watch == NULL)
        return NULL;
    tool_call_free(watch->tool);
    session_free(watch->session);
    free(watch);
    return NULL;
}
