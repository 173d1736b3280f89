#include "sidecar/postgres/remote/archive_watch.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/clean.h"
#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "sidecar/core/election/takeover.h"
#include "sidecar/postgres/datadir/datadir.h"
#include "sidecar/postgres/storage/archive_fetch.h"
#include "sidecar/postgres/storage/wal_files.h"

enum {
    READ_AGAIN_MS = 5000,
    /* The first request can come from the prefetcher, before what precedes it is replayed. */
    REQUESTS_NEEDED = 2,
};

struct archive_watch {
    const struct pg_server *server;
    struct pg_conf *conf;
    const struct scan_result *found;
    /* The server runs the command, because one that hangs would keep the guard from all others. */
    struct session *session;
    struct archive_fetch *fetch;
    bool broken; /* the last fetch was */
    struct source *work;
    struct mono read_at;
    bool scanned;               /* the data directory, since the sidecar started */
    struct timeline local, aim; /* see struct survey_facts */
    char awaited[WAL_NAME_MAX]; /* the hidden segment of a closed backup's timeline; "": none */
    unsigned requests;          /* of recovery for it */
    char *command;              /* whose archive the survey is of; NULL: none */
    uint64_t system_id;
    struct archive_survey survey;
};

static void on_fetched(void *arg, const struct fetch *fetch)
{
    struct archive_watch *watch = arg;
    bool broken = fetch->outcome == FETCH_BROKEN;
    if (broken && !watch->broken)
        log_warn(
            "could not ask the archive for later timelines, because restore_command did not finish; retrying");
    watch->broken = broken;
    archive_survey_handle_fetch(&watch->survey, fetch, loop_now(watch->server->loop));
    watch->fetch = archive_fetch_free(watch->fetch);
    pg_server_changed(watch->server);
}

static void fetch_next_file(struct archive_watch *watch, const struct view *view)
{
    char name[WAL_NAME_MAX];
    struct fetch_request request;
    if (!archive_survey_next_file(&watch->survey, view, &request)) {
        session_close(watch->session);
        return;
    }
    watch->fetch = archive_fetch_start(&(struct archive_fetch_spec){
        .server = watch->server,
        .session = watch->session,
        .purpose = "survey",
        .command = watch->command,
        .name = wal_file_name(request.file, watch->found->control.segment_size, name),
        .reads_times = request.reads_times,
        .times_from = request.times_from,
        .done = on_fetched,
        .arg = watch,
    });
}

struct local_job {
    struct archive_watch *watch; /* not to be used in the worker thread */
    struct pg_paths paths;
    uint64_t segment_size;
    struct timeline found;
    char awaited[WAL_NAME_MAX];
    bool requested;
};

/* Removes the trace, so that the next one shows another request. */
static bool was_requested(const struct pg_paths *paths, const char *name)
{
    char path[LIMIT_PATH], trace[sizeof(CONF_HIDDEN_TRACE) + WAL_NAME_MAX];
    (void)snprintf(trace, sizeof(trace), CONF_HIDDEN_TRACE "%s", name);
    (void)dir_make(path_join(path, paths->data, CONF_TEMP_DIR), MODE_OF_PGDATA, NULL);
    return unlink(path_join(path, paths->data, trace)) == 0;
}

static bool has_first_segment(const struct local_job *job)
{
    char wal[LIMIT_PATH], name[WAL_NAME_MAX];
    const struct timeline *history = &job->found;
    uint64_t size = job->segment_size;
    if (history->n == 0 || size == 0)
        return false;
    const struct wal_file first = { history->tli,
                                    history->entries[history->n - 1].switch_at / size };
    return wal_segment_matches_name(path_join(wal, job->paths.data, "pg_wal"),
                                    wal_file_name(first, size, name), size);
}

static void read_local_history(void *arg)
{
    struct local_job *job = arg;
    uint32_t newest;
    if (timelines_newest(job->paths.data, &newest, NULL) == ERR_OK && newest > 1)
        (void)datadir_history(&job->paths, newest, &job->found, NULL);
    if (has_first_segment(job))
        job->found.tli = 0;
    job->requested = job->awaited[0] != '\0' && was_requested(&job->paths, job->awaited);
}

static void on_local_history(void *arg)
{
    auto_free struct local_job *job = arg;
    job->watch->work = source_free(job->watch->work);
    job->watch->local = job->found;
    job->watch->requests += job->requested;
}

/* It is read before a dismissal too, so that a promotion cannot come between the two. */
static void watch_local_history(struct archive_watch *watch, const struct view *view)
{
    bool runs = view->pg.in_recovery && (view->pg.state == PG_UP || view->pg.state == PG_STARTING);
    if (!runs || (watch->command == NULL && !view->policy.promoting)) {
        watch->work = source_free(watch->work);
        watch->local.tli = watch->requests = 0;
        watch->read_at = view->now;
    } else if (watch->work == NULL &&
               (view->policy.promoting || !mono_before(view->now, watch->read_at))) {
        struct local_job *job = mem_struct(struct local_job);
        *job =
            (struct local_job){ watch, watch->server->paths, watch->found->control.segment_size };
        memcpy(job->awaited, watch->awaited, sizeof(job->awaited));
        watch->read_at = mono_add(view->now, READ_AGAIN_MS);
        watch->work =
            loop_work(watch->server->loop, read_local_history, on_local_history, free, job);
    }
}

/* The survey outlasts standby_cluster until the promotion, which must skip the archive's timelines. */
static void follow_settings(struct archive_watch *watch, const struct view *view)
{
    const char *command =
        view->policy.remote_archive ? watch->server->settings->standby.restore_command : NULL;
    bool same_command =
        command != NULL ? text_equal(command, watch->command) : watch->command == NULL;
    if (takeover_phase(view) == TAKEOVER_PROMOTING ||
        (same_command && watch->system_id == view->dcs.initialize))
        return;
    watch->fetch = archive_fetch_free(watch->fetch);
    free(watch->command);
    watch->command = mem_strdup(command);
    watch->system_id = view->dcs.initialize;
    archive_survey_reset(&watch->survey);
}

static void hide_files(struct archive_watch *watch, const struct view *view,
                       const struct hidden_files *hidden, uint64_t segment_size)
{
    char name[WAL_NAME_MAX];
    auto_text struct text names = text_new(CONF_HIDDEN_MAX);
    if (hidden->history != 0)
        text_add(&names, wal_file_name((struct wal_file){ hidden->history, WAL_HISTORY }, 1, name));
    watch->awaited[0] = '\0';
    for (size_t i = 0; i < hidden->n_segments; i++) {
        text_addf(&names, "%s%s", names.len > 0 ? "|" : "",
                  wal_file_name(hidden->segments[i], segment_size, name));
        if (view->pg.in_backup && hidden->segments[i].tli == view->pg.timeline.tli)
            memcpy(watch->awaited, name, sizeof(name));
    }
    conf_hide_files(watch->conf, text_str(&names));
}

/* A running server can find a history at any time, and then goes on as PostgreSQL does. A new sidecar
 * cannot tell that from the aim of the start. */
static void track_aim(struct archive_watch *watch, const struct view *view)
{
    const struct scan_result *found = watch->found;
    if (watch->scanned && view->pg.state != PG_DOWN)
        return;
    watch->scanned = found->dir.dir != DATA_DIR_UNKNOWN;
    watch->aim = found->later_history.tli == 0 && scan_result_in_backup(found)
                     ? found->timeline
                     : found->later_history;
}

void archive_watch_update(struct archive_watch *watch, struct view *view)
{
    follow_settings(watch, view);
    watch_local_history(watch, view);
    track_aim(watch, view);
    struct hidden_files hidden = { .history = 0 };
    const struct survey_facts facts = {
        .segment_size = watch->found->control_known ? watch->found->control.segment_size : 0,
        .now = clock_wall(),
        .last_commit = { probe_state(watch->server->probe)->facts.replayed_timestamp_us / 1000 },
        .local = &watch->local,
        .aim = &watch->aim,
        .asks_for_hidden = watch->requests >= REQUESTS_NEEDED,
    };
    if (watch->command != NULL)
        hidden = archive_survey_update(&watch->survey, &facts, view);
    else
        view->archive = (struct archive_view){ .newest = 0 };
    view->archive.aim = archive_survey_aim(view, &watch->local);
    hide_files(watch, view, &hidden, facts.segment_size);
    /* Until its first scan, a new sidecar does not know which files must stay hidden. */
    if (watch->command != NULL && !watch->scanned)
        view->pg.pending_reload = false;
    if (watch->command == NULL || facts.segment_size == 0 || !archive_survey_runs(view)) {
        watch->fetch = archive_fetch_free(watch->fetch);
        session_close(watch->session);
    } else if (watch->fetch == NULL) {
        fetch_next_file(watch, view);
    }
}

struct archive_survey *archive_watch_survey(struct archive_watch *watch)
{
    return &watch->survey;
}

struct archive_watch *archive_watch_new(const struct pg_server *server, struct pg_conf *conf,
                                        const struct scan_result *found)
{
    struct archive_watch *watch = mem_struct(struct archive_watch);
    watch->server = server;
    watch->conf = conf;
    watch->found = found;
    watch->session =
        pg_server_session(server, "-c statement_timeout=30000 -c log_min_messages=log");
    return watch;
}

void archive_watch_free(struct archive_watch *watch)
{
    archive_fetch_free(watch->fetch);
    session_free(watch->session);
    source_free(watch->work);
    free(watch->command);
    free(watch);
}
