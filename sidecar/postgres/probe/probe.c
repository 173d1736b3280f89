/* The phases of a round. A failure ends it in fail_round, except that IDENTIFY_SYSTEM is optional.
 *
 * 1. begin_round reads the server's identity, on a new connection.
 * 2. send_main_query reads its state. If the session has reconnected, the round begins again.
 * 3. on_main_result reads the parameters, on request.
 * 4. identify_if_standby sends IDENTIFY_SYSTEM.
 * 5. load_history reads the history file, on a new timeline.
 * 6. publish_round publishes the results.
 *
 * A primary at rest has one round in IDLE_MS. In place of the others, a much cheaper query asks
 * whether its WAL or its streams have changed, and on_activity continues at 2 if so. */
#include "sidecar/postgres/probe/probe.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "sidecar/core/sync/senders.h"
#include "sidecar/postgres/datadir/datadir.h"
#include "sidecar/postgres/probe/probe_parse.h"
#include "sidecar/postgres/probe/session.h"

enum {
    ROUND_MS = 3000, /* timeout of a round; statement_timeout is shorter */
    BUSY_MS = 30,    /* interval between rounds while `busy` is set */
    /* Interval on a primary with synchronous_standby_names set, which must notice within 0.5 s that
     * a standby is back (S5), and on a standby that does not stream. */
    WATCH_MS = 333,
    IDLE_MS = 1000,
    REST_MS = 2000,      /* after such a change, so that whole rounds time a standby's absence */
    RETRY_MS = 100,      /* interval while the server does not answer queries */
    SLOW_RETRY_MS = 500, /* replaces RETRY_MS after FAST_RETRIES failures */
    FAST_RETRIES = 100,
    SETTINGS_AGAIN_MS = 1000,
    STALE_MS = 5000, /* after rounds have failed for this long, the last result is dropped */
};

static const char activity_sql[] = "SELECT concat(pg_current_wal_insert_lsn(), ' ', sum(pid))"
                                   " FROM pg_stat_get_wal_senders() WHERE state = 'streaming'";

struct history_job {
    struct probe *probe;
    struct pg_paths paths;
    uint32_t tli;
    struct timeline timeline;
    char *file;
    enum err_code code;
    struct err err;
};

struct probe {
    struct loop *loop;
    const struct pg_paths *paths;
    probe_changed_fn *changed;
    void *arg;
    struct session *session;
    struct session *replication;
    struct source *timer;
    struct source *history;
    char *history_file;
    bool running;
    uint64_t child;
    bool busy;
    bool in_round;
    bool repeat;               /* a round was requested while one was running */
    bool may_skip;             /* the next round is needed only if `activity` has changed */
    char activity[LIMIT_NAME]; /* the last result of activity_sql */
    struct mono active_at, published_at;
    unsigned settings_request;      /* counts the requests to read the settings */
    struct mono settings_again;     /* a reload takes time, so read the parameters again then */
    unsigned identified_connection; /* the connection on which probe_server_info_sql ran */
    unsigned failures;
    struct mono stale_at; /* MONO_NEVER: the last round did not fail */
    struct mono deadline; /* of this round */
    struct probe_round round;
    struct probe_state state;
    struct probe_lists lists, round_lists;
    struct names members;
};

static void begin_round(void *arg);
static void on_session_lost(void *arg);

static struct probe_state empty_state(void)
{
    return (struct probe_state){
        .answered_at = MONO_NEVER,
        .viewed_at = MONO_NEVER,
        .not_streaming_since = MONO_NEVER,
        .facts = { .answered_at = MONO_NEVER, .clone_percent = -1 },
    };
}

struct probe *probe_new(struct loop *loop, const struct config *const *config,
                        const struct pg_paths *paths, const bool *database_fails,
                        probe_changed_fn *changed, void *arg)
{
    struct probe *probe = mem_struct(struct probe);
    struct session_options options = {
        .host = paths->local_host,
        .port = &paths->port,
        .config = config,
        .database_fails = database_fails,
        .application_name = "pgvigil",
        .settings = "-c statement_timeout=2500 -c lock_timeout=1000",
        .observes = true,
    };
    probe->loop = loop;
    probe->paths = paths;
    probe->changed = changed;
    probe->arg = arg;
    probe->session = session_new(loop, &options, on_session_lost, probe);
    options.application_name = "pgvigil_timeline";
    options.replication = true;
    options.known_version = &probe->state.facts.server_version;
    probe->replication = session_new(loop, &options, NULL, NULL);
    probe->timer = loop_timer(loop, begin_round, probe);
    probe->settings_again = MONO_NEVER;
    probe->state = empty_state();
    return probe;
}

struct probe *probe_free(struct probe *probe)
{
    if (probe == NULL)
        return NULL;
    session_free(probe->session);
    session_free(probe->replication);
    source_free(probe->timer);
    source_free(probe->history);
    probe_lists_done(&probe->lists);
    probe_lists_done(&probe->round_lists);
    free(probe->history_file);
    free(probe);
    return NULL;
}

const struct probe_state *probe_state(const struct probe *probe)
{
    return &probe->state;
}

void probe_set_members(struct probe *probe, const struct dcs_view *dcs)
{
    probe->members.n = 0;
    for (size_t i = 0; i < dcs->n_peers; i++)
        names_add(&probe->members, dcs->peers[i].member.name);
}

static int64_t round_interval_ms(const struct probe *probe)
{
    if (!probe->state.queryable)
        return probe->failures < FAST_RETRIES ? RETRY_MS : SLOW_RETRY_MS;
    if (probe->busy)
        return BUSY_MS;
    bool watched =
        !probe->state.view.in_recovery && probe->state.view.primary.sync_names != SYNC_NAMES_EMPTY;
    return watched || !mono_is_never(probe->state.not_streaming_since) ? WATCH_MS : IDLE_MS;
}

static bool may_skip_next_round(const struct probe *probe)
{
    const struct probe_state *state = &probe->state;
    struct mono now = loop_now(probe->loop);
    return !probe->repeat && probe->failures == 0 && !state->view.in_recovery &&
           round_interval_ms(probe) == WATCH_MS && mono_diff(now, probe->active_at) >= REST_MS &&
           mono_diff(now, probe->published_at) < IDLE_MS / 2;
}

static void end_round(struct probe *probe)
{
    probe->may_skip = may_skip_next_round(probe);
    probe->in_round = false;
    source_arm_in(probe->timer, probe->repeat ? 0 : round_interval_ms(probe));
    probe->repeat = false;
    probe->changed(probe->arg);
}

void probe_run_now(struct probe *probe)
{
    if (!probe->running)
        return;
    probe->may_skip = false;
    if (probe->in_round)
        probe->repeat = true;
    else
        source_arm_in(probe->timer, 0);
}

void probe_set_busy(struct probe *probe, bool busy)
{
    if (busy && !probe->busy && probe->running && !probe->in_round)
        source_arm_in(probe->timer, 0);
    probe->busy = busy;
}

void probe_refresh_settings(struct probe *probe)
{
    probe->settings_request++;
    probe->active_at = loop_now(probe->loop);
    probe->settings_again = mono_add(loop_now(probe->loop), SETTINGS_AGAIN_MS);
    probe_run_now(probe);
}

void probe_reset_streaming(struct probe *probe)
{
    probe->state.not_streaming_since = MONO_NEVER;
    probe->round.next.not_streaming_since = MONO_NEVER;
    probe->state.view.standby.final_position = probe->round.next.view.standby.final_position =
        LSN_NONE;
    probe_run_now(probe);
}

static void stop_probing(struct probe *probe)
{
    session_close(probe->session);
    session_close(probe->replication);
    probe->history = source_free(probe->history);
    source_disarm(probe->timer);
    probe->in_round = false;
    probe->repeat = probe->may_skip = false;
}

void probe_set_running(struct probe *probe, bool running, uint64_t child)
{
    if (running == probe->running && (child == probe->child || !running))
        return;
    stop_probing(probe);
    probe->state = empty_state();
    probe->identified_connection = 0;
    probe->stale_at = MONO_NEVER;
    probe->failures = 0;
    probe->settings_request++;
    probe->settings_again = MONO_NEVER;
    probe->running = running;
    probe->child = child;
    if (running)
        source_arm_in(probe->timer, 0);
}

/* The server closed the idle session: it is shutting down, or the backend was terminated. */
static void on_session_lost(void *arg)
{
    probe_run_now(arg);
}

static void record_error(struct probe *probe, const char *text)
{
    if (strcmp(probe->state.last_error, text) != 0)
        log_debug("probe: %s", text);
    snprintf(probe->state.last_error, sizeof(probe->state.last_error), "%.500s", text);
}

/* Returns whether the server is gone, starting, stopping or rejecting the login, rather than merely
 * slow or out of connections. */
static bool is_session_lost(const struct session_answer *answer)
{
    return answer->code == ERR_UNREACHABLE || text_starts_with(answer->sqlstate, "57P") ||
           text_starts_with(answer->sqlstate, "28") || text_starts_with(answer->sqlstate, "3D");
}

/* True once rounds have failed for STALE_MS. Starting up or shutting down (57P03) is no failure. */
static bool keeps_failing(struct probe *probe, const struct session_answer *answer)
{
    struct mono now = loop_now(probe->loop);
    bool expected = strcmp(answer->sqlstate, "57P03") == 0;
    probe->stale_at = expected ? MONO_NEVER : mono_min(probe->stale_at, mono_add(now, STALE_MS));
    return !mono_before(now, probe->stale_at);
}

/* Ends a round with an error. One such as "too many connections" still shows a live server. */
static void fail_round(struct probe *probe, const struct session_answer *answer)
{
    struct probe_state *state = &probe->state;
    /* A server that had never responded was not listening yet, and so has served no client. */
    state->unobserved &= !mono_is_never(state->answered_at);
    if (answer->code == ERR_REFUSED || answer->code == ERR_PROTOCOL)
        state->answered_at = loop_now(probe->loop);
    state->facts.answered_at = state->answered_at;
    state->stale = keeps_failing(probe, answer);
    state->unobserved |= state->stale;
    state->starting = strcmp(answer->sqlstate, "57P03") == 0;
    /* A slow response does not mean that the server is down; only the guard reports that. After a
     * lost session, however, the role that was last seen is no longer trusted. */
    if (is_session_lost(answer) || state->stale)
        state->queryable = false;
    state->view.crashed |= state->answered && state->starting;
    state->facts.queryable = state->queryable;
    /* A shutdown, a timeout, a lack of resources and a recovery conflict are no fault of a database. */
    if (answer->code == ERR_REFUSED && !text_starts_with(answer->sqlstate, "57") &&
        !text_starts_with(answer->sqlstate, "53") && !text_starts_with(answer->sqlstate, "40"))
        session_switch_database(probe->session);
    probe->failures++;
    record_error(probe, answer->err->text);
    end_round(probe);
}

static int64_t stalled_ms(const struct probe_state *last, const struct probe_state *next)
{
    if (last->view.primary.waiters == 0 || next->view.primary.waiters == 0 ||
        next->view.position != last->view.position)
        return 0;
    return last->view.primary.stalled_ms + mono_diff(next->viewed_at, last->viewed_at);
}

static void publish_round(struct probe *probe)
{
    struct probe_state *next = &probe->round.next;
    next->queryable = true;
    next->answered = true;
    next->view.crashed = false;
    next->stale = next->unobserved = next->starting = false;
    probe->stale_at = MONO_NEVER;
    next->answered_at = next->viewed_at = loop_now(probe->loop);
    next->detours =
        session_uses_spare_database(probe->session) ? next->detours + (probe->failures > 0) : 0;
    next->last_error[0] = '\0';
    next->view.position = probe->round.position;
    senders_apply_timeline(&next->view);
    next->view.primary.stalled_ms = stalled_ms(&probe->state, next);
    next->facts.sync_wait_ms = sync_wait_update(&next->sync_wait, &next->view, next->viewed_at);
    next->facts.queryable = true;
    next->facts.answered_at = next->answered_at;
    next->facts.timeline = probe->round.timeline;
    if (next->view.position != probe->state.view.position || next->view.primary.waiters > 0 ||
        next->stall.wal_waits || next->stall.io_waits)
        probe->active_at = next->viewed_at;
    probe->published_at = next->viewed_at;
    probe->state = *next;
    struct probe_lists spare = probe->lists;
    probe->lists = probe->round_lists;
    probe->round_lists = spare;
    probe->failures = 0;
    end_round(probe);
}

static void read_history(void *arg)
{
    struct history_job *job = arg;
    job->code = datadir_history(&job->paths, job->tli, &job->timeline, &job->err);
    if (job->code == ERR_OK && job->timeline.n == LIMIT_TIMELINES)
        job->file = datadir_history_file(&job->paths, job->tli);
}

static void free_history_job(void *arg)
{
    struct history_job *job = arg;
    free(job->file);
    free(job);
}

const char *probe_history_file(const struct probe *probe)
{
    return probe->history_file;
}

static void on_history(void *arg)
{
    struct history_job *job = arg;
    struct probe *probe = job->probe;
    probe->history = source_free(probe->history);
    if (job->code == ERR_OK) {
        probe->round.next.view.timeline = job->timeline;
        free(probe->history_file);
        probe->history_file = job->file;
        publish_round(probe);
    } else {
        const struct session_answer answer = { .code = ERR_PROTOCOL, .err = &job->err };
        fail_round(probe, &answer);
    }
    free(job);
}

/* Reads the history of a new timeline before the round is published, because positions on the new
 * timeline would be misread with the old history. */
static void load_history(struct probe *probe)
{
    if (probe->round.next.view.timeline.tli == probe->round.timeline) {
        publish_round(probe);
        return;
    }
    struct history_job *job = mem_struct(struct history_job);
    job->probe = probe;
    job->paths = *probe->paths;
    job->tli = probe->round.timeline;
    probe->history = loop_work(probe->loop, read_history, on_history, free_history_job, job);
}

static void send_query(struct probe *probe, struct session *session, const char *sql, int columns,
                       session_done_fn *done)
{
    const struct session_query query = {
        .sql = sql,
        .prepare = sql == probe_main_sql,
        .columns = columns,
        .deadline = probe->deadline,
        .done = done,
        .arg = probe,
    };
    session_query(session, &query);
}

static void on_identify(void *arg, const struct session_answer *answer)
{
    struct probe *probe = arg;
    lsn_t position = LSN_NONE;
    /* If IDENTIFY_SYSTEM fails, such as without a free WAL sender, keep the main query's values. */
    if (answer->code != ERR_OK) {
        log_debug("probe: IDENTIFY_SYSTEM: %s", answer->err->text);
    } else if (lsn_parse(PQgetvalue(answer->result, 0, 2), &position)) {
        probe->round.timeline = (uint32_t)strtoul(PQgetvalue(answer->result, 0, 1), NULL, 10);
        probe->round.position = position;
        probe->round.next.view.standby.control_lags =
            probe->round.timeline != probe->round.control_timeline;
    }
    load_history(probe);
}

static void identify_if_standby(struct probe *probe)
{
    if (probe->round.in_recovery) {
        send_query(probe, probe->replication, "IDENTIFY_SYSTEM", 3, on_identify);
        return;
    }
    session_close(probe->replication);
    load_history(probe);
}

static void on_pending_settings(void *arg, const struct session_answer *answer)
{
    struct probe *probe = arg;
    if (answer->code != ERR_OK) {
        fail_round(probe, answer);
        return;
    }
    probe_lists_read_settings(probe->round.lists, PQgetvalue(answer->result, 0, 0),
                              &probe->round.next);
    identify_if_standby(probe);
}

static bool settings_due(struct probe *probe)
{
    if (!mono_before(loop_now(probe->loop), probe->settings_again)) {
        probe->settings_again = MONO_NEVER;
        probe->settings_request++;
    }
    return probe->state.settings_request != probe->settings_request;
}

bool probe_settings_are_current(const struct probe *probe)
{
    return probe->state.settings_request == probe->settings_request &&
           mono_is_never(probe->settings_again);
}

static void on_main_result(void *arg, const struct session_answer *answer)
{
    struct probe *probe = arg;
    struct err err = { .code = ERR_OK };
    if (answer->code != ERR_OK) {
        fail_round(probe, answer);
        return;
    }
    if (session_connections(probe->session) != probe->identified_connection) {
        probe->repeat = true; /* the session has reconnected since probe_server_info_sql ran */
        probe->identified_connection = 0;
        end_round(probe);
        return;
    }
    if (probe_read_main(answer->result, loop_now(probe->loop), &probe->round, &err) != ERR_OK) {
        const struct session_answer bad = { .code = ERR_PROTOCOL, .err = &err };
        fail_round(probe, &bad);
    } else if (settings_due(probe)) {
        probe->round.next.settings_request = probe->settings_request;
        send_query(probe, probe->session, probe_pending_sql, 1, on_pending_settings);
    } else {
        identify_if_standby(probe);
    }
}

static void send_main_query(struct probe *probe)
{
    send_query(probe, probe->session, probe_main_sql, PROBE_MAIN_COLUMNS, on_main_result);
}

static void on_server_info(void *arg, const struct session_answer *answer)
{
    struct probe *probe = arg;
    if (answer->code != ERR_OK) {
        fail_round(probe, answer);
        return;
    }
    probe->identified_connection = session_connections(probe->session);
    probe_read_server_info(answer->result, &probe->round.next);
    send_main_query(probe);
}

static void on_activity(void *arg, const struct session_answer *answer)
{
    struct probe *probe = arg;
    if (answer->code != ERR_OK) {
        fail_round(probe, answer);
    } else if (!probe->busy && text_equal(probe->activity, PQgetvalue(answer->result, 0, 0))) {
        /* Without new WAL, no commit has begun to wait. */
        probe->state.viewed_at = probe->state.answered_at = loop_now(probe->loop);
        end_round(probe);
    } else {
        session_copy_column(answer->result, 0, probe->activity, sizeof(probe->activity));
        probe->active_at = loop_now(probe->loop);
        send_main_query(probe);
    }
}

static void begin_round(void *arg)
{
    struct probe *probe = arg;
    probe->in_round = true;
    probe->deadline = mono_add(loop_now(probe->loop), ROUND_MS);
    probe->round = (struct probe_round){ .next = probe->state,
                                         .lists = &probe->round_lists,
                                         .members = &probe->members };
    if (probe->identified_connection == 0 || session_backend_pid(probe->session) == 0)
        send_query(probe, probe->session, probe_server_info_sql, PROBE_SERVER_INFO_COLUMNS,
                   on_server_info);
    else if (probe->may_skip && !probe->busy)
        send_query(probe, probe->session, activity_sql, 1, on_activity);
    else
        send_main_query(probe);
}
