#include "sidecar/postgres/postmaster.h"

#include <stdio.h>
#include <sys/wait.h>

#include "base/log.h"
#include "base/mem.h"
#include "sidecar/postgres/conf/conf_fallback.h"

enum { READ_ROLE_MS = 2000 }; /* time allowed to read the role of an already running server */

struct postmaster {
    struct postmaster_spec spec;
    struct start_history starts;
    struct mono created_at;
    int checkpointer; /* of the current postmaster; 0: not known */
    bool closed;      /* it has stopped accepting sessions, and no stop was requested */
};

struct postmaster *postmaster_new(const struct postmaster_spec *spec)
{
    struct postmaster *postmaster = mem_struct(struct postmaster);
    postmaster->spec = *spec;
    postmaster->created_at = loop_now(spec->server->loop);
    spec->server->state = PG_STARTING; /* until the guard reports that no server is running */
    spec->server->state_since = postmaster->created_at;
    return postmaster;
}

const struct start_history *postmaster_start_history(const struct postmaster *postmaster)
{
    return &postmaster->starts;
}

static void record_crash(struct postmaster *postmaster)
{
    postmaster->starts.crashes++;
    postmaster->starts.crashed_at = loop_now(postmaster->spec.server->loop);
}

/* A guard that was killed together with its container reports no exit status. */
static bool exited_cleanly(const struct start_history *starts, const struct guard_status *guard)
{
    return guard->connected && guard->guard_since.ms == starts->guard_since.ms &&
           guard->exit_status == 0;
}

/* A postmaster whose replay has failed can exit before a probe sees the recovery, or outlive its
 * startup process until it is killed. */
static bool recovery_is_unfinished(const struct postmaster *postmaster,
                                   const struct guard_status *guard)
{
    bool gave_up = guard->connected && guard->guard_since.ms == postmaster->starts.guard_since.ms &&
                   WIFEXITED(guard->exit_status) && guard->exit_status != 0;
    return gave_up || postmaster->closed || !postmaster->starts.answered;
}

/* Records that a postmaster has exited. That is a failed start if it never answered a query and no
 * stop was intended. */
static void record_postmaster_exit(struct postmaster *postmaster, const struct guard_status *guard)
{
    struct start_history *starts = &postmaster->starts;
    bool wanted = starts->stop_requested || guard->killed_by_deadline || guard->stop_requested;
    starts->stop_requested = false;
    starts->exits += !wanted;
    starts->stopped_as_asked = wanted && exited_cleanly(starts, guard);
    starts->recovery_failed = recovery_is_unfinished(postmaster, guard);
    if (starts->answered && (!wanted || postmaster->closed) && !exited_cleanly(starts, guard))
        record_crash(postmaster);
    postmaster->checkpointer = 0;
    postmaster->closed = false;
    if (starts->answered && wanted)
        fallback_discard_values(postmaster->spec.conf);
    if (starts->answered || wanted)
        return;
    struct pg_activity *activity = postmaster->spec.activity;
    starts->failures++;
    fallback_start_failed(postmaster->spec.conf);
    snprintf(activity->last_error, sizeof(activity->last_error),
             "PostgreSQL exited during startup (%s %d), %u times in a row; see the "
             "server log",
             WIFSIGNALED(guard->exit_status) ? "signal" : "exit status",
             WIFSIGNALED(guard->exit_status) ? WTERMSIG(guard->exit_status)
                                             : WEXITSTATUS(guard->exit_status),
             starts->failures);
    log_warn("%s", activity->last_error);
}

/* Resets the per-postmaster state when the guard has started a new child, or is itself new. */
static void track_new_postmaster(struct postmaster *postmaster, const struct guard_status *guard)
{
    const struct pg_server *server = postmaster->spec.server;
    struct start_history *starts = &postmaster->starts;
    bool same_guard = starts->guard_since.ms == guard->guard_since.ms;
    bool running = guard->child == GUARD_CHILD_RUNNING;
    if (server->running)
        record_postmaster_exit(postmaster, guard);
    starts->answered = false;
    postmaster->starts.shutdown_at = LSN_NONE;
    starts->stop_requested = false;
    postmaster->spec.replaced(postmaster->spec.arg);
    if (!same_guard)
        tools_set_version(server->tools, 0); /* the image may have changed */
    if (!same_guard && server->state == PG_DOWN)
        datadir_rescan(postmaster->spec.scan);
    if (!running && same_guard) /* it started and exited between two status reports */
        record_postmaster_exit(postmaster, guard);
    /* The server was started by a previous sidecar, and may have missed a change of the files. */
    if (running && !same_guard)
        conf_set_reload_due(postmaster->spec.conf, true);
}

static void apply_guard_status(struct postmaster *postmaster, const struct guard_status *guard,
                               bool unmanaged)
{
    struct pg_server *server = postmaster->spec.server;
    struct start_history *starts = &postmaster->starts;
    bool running = guard->child == GUARD_CHILD_RUNNING;
    if (starts->child != guard->children || starts->guard_since.ms != guard->guard_since.ms)
        track_new_postmaster(postmaster, guard);
    else if (server->running && guard->child == GUARD_CHILD_NONE)
        record_postmaster_exit(postmaster, guard);
    /* The leader key can be released before the last process has exited. */
    if (guard->child != GUARD_CHILD_NONE)
        starts->recovery_failed = !running && recovery_is_unfinished(postmaster, guard);
    /* A DYING child counts as running until the guard reports that no process is left (G1). */
    if (running || guard->child == GUARD_CHILD_NONE)
        server->running = running;
    starts->child = guard->children;
    starts->guard_since = guard->guard_since;
    probe_set_running(server->probe, running || unmanaged, guard->children);
    fallback_guard_changed(postmaster->spec.conf);
}

static enum pg_state current_pg_state(const struct postmaster *postmaster)
{
    const struct pg_server *server = postmaster->spec.server;
    const struct guard_status *guard = guard_client_status(server->guard);
    const struct probe_state *probe = probe_state(server->probe);
    bool known = guard->connected || guard->guard_since.ms != 0;
    if (known && guard->child == GUARD_CHILD_NONE)
        return PG_DOWN;
    if (guard->child == GUARD_CHILD_DYING || postmaster->starts.stop_requested)
        return PG_STOPPING;
    if (!probe->queryable)
        return PG_STARTING;
    /* For a server that was already running, wait briefly until its upstream and
     * synchronous_standby_names have been read from the disk. */
    int64_t for_ms = mono_diff(loop_now(server->loop), postmaster->created_at);
    return conf_role_known(postmaster->spec.conf) || for_ms > READ_ROLE_MS ? PG_UP : PG_STARTING;
}

/* True early in a start, while the postmaster may be loading libraries and not listening yet. */
static bool may_not_listen_yet(const struct pg_server *server, const struct probe_state *probe)
{
    enum { LISTEN_MS = 30000 };
    return !probe->answered && mono_is_never(probe->answered_at) &&
           mono_diff(loop_now(server->loop), server->state_since) < LISTEN_MS;
}

static void update_probe_alarm(const struct pg_server *server)
{
    const struct probe_state *probe = probe_state(server->probe);
    if (probe->stale && !may_not_listen_yet(server, probe))
        alarm_raise(server->alarms, ALARM_PROBE_FAILING,
                    "cannot query PostgreSQL: %s. This member is not ready; "
                    "see the server log",
                    probe->last_error);
    else
        alarm_clear(server->alarms, ALARM_PROBE_FAILING);
}

static void update_pg_state(struct postmaster *postmaster)
{
    struct pg_server *server = postmaster->spec.server;
    update_probe_alarm(server);
    enum pg_state state = current_pg_state(postmaster);
    if (state == server->state)
        return;
    server->state = state;
    datadir_forget_wal_checks(postmaster->spec.scan);
    postmaster->starts.shutdown_at = LSN_NONE;
    server->state_since = loop_now(server->loop);
    if (state == PG_DOWN)
        datadir_rescan(postmaster->spec.scan);
    if (state == PG_UP)
        postmaster->spec.activity->last_error[0] = '\0';
    pg_server_changed(server);
}

void postmaster_refresh(struct postmaster *postmaster, bool unmanaged)
{
    const struct guard_status *guard = guard_client_status(postmaster->spec.server->guard);
    if (guard->connected || guard->guard_since.ms != 0)
        apply_guard_status(postmaster, guard, unmanaged);
    update_pg_state(postmaster);
}

void postmaster_note_stop_requested(struct postmaster *postmaster)
{
    if (!postmaster->spec.server->running)
        return;
    postmaster->starts.stop_requested = true;
    update_pg_state(postmaster);
}

void postmaster_note_shutdown(struct postmaster *postmaster, lsn_t checkpoint)
{
    postmaster->starts.shutdown_at = checkpoint;
}

/* After a crash of one process, the postmaster replaces all others. If the sidecar stops it during
 * the recovery, record_postmaster_exit counts the crash. */
static void detect_backend_crash(struct postmaster *postmaster)
{
    const struct pg_server *server = postmaster->spec.server;
    const struct probe_state *probe = probe_state(server->probe);
    if (!server->running || server->state == PG_STOPPING)
        return;
    postmaster->closed = probe->view.crashed;
    if (!probe->queryable || probe->facts.checkpointer == postmaster->checkpointer)
        return;
    if (postmaster->checkpointer != 0)
        record_crash(postmaster);
    postmaster->checkpointer = probe->facts.checkpointer;
}

void postmaster_on_probe_result(struct postmaster *postmaster)
{
    detect_backend_crash(postmaster);
    if (probe_state(postmaster->spec.server->probe)->answered && !postmaster->starts.answered) {
        postmaster->starts.answered = true;
        postmaster->starts.failures = 0;
    }
    update_pg_state(postmaster);
}
