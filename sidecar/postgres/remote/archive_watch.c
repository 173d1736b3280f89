#include "sidecar/postgres/remote/archive_watch.h"

#include <stdlib.h>
#include <unistd.h>

#include "base/clean.h"
#include "base/clock.h"
#include "base/mem.h"
#include "base/text.h"
#include "sidecar/postgres/storage/archive_fetch.h"
#include "sidecar/postgres/storage/wal_files.h"

enum { REMOVE_AGAIN_MS = 5000 };

struct archive_watch {
    const struct pg_server *server;
    struct pg_conf *conf;
    const struct scan_result *found;
    /* The server runs the command, because one that hangs would keep the guard from all others. */
    struct session *session;
    struct archive_fetch *fetch;
    struct source *removal;
    struct mono remove_at;
    char *command; /* whose archive the survey is of; NULL: none */
    uint64_t system_id;
    struct archive_survey survey;
};

static void on_fetched(void *arg, const struct fetch *fetch)
{
    struct archive_watch *watch = arg;
    archive_survey_handle_fetch(&watch->survey, fetch, loop_now(watch->server->loop));
    watch->fetch = archive_fetch_free(watch->fetch);
    pg_server_changed(watch->server);
}

static void fetch_next_file(struct archive_watch *watch, const struct view *view)
{
    char name[WAL_NAME_MAX];
    struct wal_file file;
    if (!archive_survey_next_file(&watch->survey, view, &file)) {
        session_close(watch->session);
        return;
    }
    watch->fetch = archive_fetch_start(&(struct archive_fetch_spec){
        .server = watch->server,
        .session = watch->session,
        .purpose = "survey",
        .command = watch->command,
        .name = wal_file_name(file, watch->found->control.segment_size, name),
        .done = on_fetched,
        .arg = watch,
    });
}

struct removal {
    struct archive_watch *watch; /* not to be used in the worker thread */
    char path[LIMIT_PATH];
};

static void remove_history(void *arg)
{
    const struct removal *removal = arg;
    (void)unlink(removal->path);
}

static void on_removed(void *arg)
{
    auto_free struct removal *removal = arg;
    removal->watch->removal = source_free(removal->watch->removal);
}

/* Recovery falls back to pg_wal, and fetches the file again until its reload, so this is repeated. */
static void remove_hidden_history(struct archive_watch *watch, const struct view *view,
                                  uint32_t tli)
{
    if (watch->removal != NULL || mono_before(view->now, watch->remove_at))
        return;
    struct removal *removal = mem_struct(struct removal);
    removal->watch = watch;
    wal_history_path(removal->path, watch->server->paths.data, tli);
    watch->remove_at = mono_add(view->now, REMOVE_AGAIN_MS);
    watch->removal = loop_work(watch->server->loop, remove_history, on_removed, free, removal);
}

/* The survey outlasts standby_cluster until the promotion, which must skip the archive's timelines. */
static void follow_settings(struct archive_watch *watch, const struct view *view)
{
    const char *command =
        view->policy.remote_archive ? watch->server->settings->standby.restore_command : NULL;
    bool same_command =
        command != NULL ? text_equal(command, watch->command) : watch->command == NULL;
    if (view_is_taking_over(view) || (same_command && watch->system_id == view->dcs.initialize))
        return;
    watch->fetch = archive_fetch_free(watch->fetch);
    free(watch->command);
    watch->command = mem_strdup(command);
    watch->system_id = view->dcs.initialize;
    archive_survey_reset(&watch->survey);
}

void archive_watch_update(struct archive_watch *watch, struct view *view)
{
    follow_settings(watch, view);
    struct survey_effects effects = { .hidden = 0 };
    const struct survey_facts facts = {
        .segment_size = watch->found->control_known ? watch->found->control.segment_size : 0,
        .now = clock_wall(),
        .last_commit = { probe_state(watch->server->probe)->facts.replayed_timestamp_us / 1000 },
    };
    if (watch->command != NULL)
        effects = archive_survey_update(&watch->survey, &facts, view);
    else
        view->archive = (struct archive_view){ .newest = 0 };
    conf_hide_history(watch->conf, effects.hidden);
    if (effects.removes_it && view->policy.remote_archive && view->pg.state == PG_UP)
        remove_hidden_history(watch, view, effects.hidden);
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
    source_free(watch->removal);
    free(watch->command);
    free(watch);
}
