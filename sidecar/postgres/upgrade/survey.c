/* The phases of a survey. The first finding ends it in answer(), and nothing is retried.
 *
 * 1. start_survey checks the settings and the archiver. A restore continues at 5.
 * 2. on_programs_listed looks for the programs of the new version.
 * 3. check_pgbackrest checks pgBackRest's version, if that matters.
 * 4. check_files lists the files that the databases use, and on_files_listed has pgvigil-upgrade
 *    check them and the configuration against the new version.
 * 5. inspect_directories checks the layout, leftovers and free space.
 * 6. On the member that would run a restore, begin_target_check commits and switches the WAL, and
 *    check_target has pgvigil-restore validate the target. */
#include "sidecar/postgres/upgrade/survey.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/log.h"
#include "base/mem.h"
#include "pgbackrest/version.h"
#include "postgres/carry.h"
#include "settings/slots.h"
#include "sidecar/postgres/installation/database_walk.h"
#include "sidecar/postgres/installation/used_files.h"
#include "sidecar/postgres/programs.h"
#include "sidecar/postgres/storage/aside.h"
#include "sidecar/postgres/upgrade/files.h"
#include "json/json.h"

enum { LOOKUP_MS = 10000, RESTORE_CHECK_MS = 240000 };

static void answer(struct upgrade_survey *survey, enum upgrade_finding finding)
{
    survey->finding = finding;
    survey->answered = survey->asked;
    pg_server_changed(survey->server);
}

static void set_detail(char to[UPGRADE_DETAIL_MAX], const char *detail)
{
    int len = (int)strcspn(detail, "\n"), room = UPGRADE_DETAIL_MAX - (int)sizeof("...");
    (void)snprintf(to, UPGRADE_DETAIL_MAX, "%.*s%s", len < room ? len : room, detail,
                   len > room ? "..." : "");
    text_make_printable(to);
}

static void answer_with_detail(struct upgrade_survey *survey, enum upgrade_finding finding,
                               const char *detail)
{
    log_warn("%s: this member is not ready because of: %s",
             survey->restores ? "restore" : "upgrade", detail);
    set_detail(survey->detail, detail);
    answer(survey, finding);
}

/* ---- the target of a restore ---- */

static void refuse_restore(struct upgrade_survey *survey, const char *why)
{
    (void)text_copy(survey->answer, sizeof(survey->answer), why);
    text_make_printable(survey->answer);
    answer(survey, UPGRADE_FOUND_NO_RESTORE);
}

static bool needs_all_wal(const struct upgrade_survey *survey)
{
    return !survey->restore.request.leaderless && !survey->restore.request.accepts_unarchived &&
           !restore_is_undo(&survey->restore.request);
}

static void on_target_checked(void *arg, const struct tool_result *result)
{
    struct upgrade_survey *survey = arg;
    const char *last = strrchr(result->output, '{');
    auto_json json_t *plan = last != NULL ? json_loads(last, 0, NULL) : NULL;
    struct err err = { .text = "pgvigil-restore has printed no plan" };
    uint64_t repository_id = strtoull(json_string_or_empty(plan, "system_id"), NULL, 10);
    if (restore_in_place_result(result, &err) != ERR_OK || repository_id == 0) {
        refuse_restore(survey, err.text);
    } else {
        bool behind = needs_all_wal(survey) && repository_id == survey->restore.system_id &&
                      archiver_is_behind(survey->archiver);
        (void)text_copy(survey->answer, sizeof(survey->answer), last);
        answer(survey, behind ? UPGRADE_FOUND_UNARCHIVED : UPGRADE_FOUND_NOTHING);
    }
    survey->tool = tool_call_free(survey->tool);
}

/* `wal` is the result of the WAL switch, or NULL. */
static void check_target(struct upgrade_survey *survey, const PGresult *wal)
{
    const struct pg_server *server = survey->server;
    auto_arguments struct arguments arguments = { .n = 0 };
    restore_in_place_build(&survey->restore, server, &arguments);
    arguments_add(&arguments, "--check=true");
    if (wal != NULL && needs_all_wal(survey))
        arguments_add(&arguments, "--file=%s", PQgetvalue(wal, 0, 0));
    if (wal != NULL)
        arguments_add(&arguments, "--max-wal-mb=%s", PQgetvalue(wal, 0, 1));
    const struct tool_spec spec = { "/usr/bin/env",
                                    (const char *const *)arguments.item,
                                    .inherits = true,
                                    .deadline = mono_add(loop_now(server->loop), RESTORE_CHECK_MS),
                                    .done = on_target_checked,
                                    .arg = survey };
    survey->tool = tools_run(server->tools, &spec);
}

static void on_wal_switched(void *arg, const struct session_answer *reply)
{
    struct upgrade_survey *survey = arg;
    if (reply->code != ERR_OK && needs_all_wal(survey))
        refuse_restore(survey, reply->err->text);
    else
        check_target(survey, reply->code == ERR_OK ? reply->result : NULL);
    session_close(survey->session);
}

/* Recovery reaches a time only at a later commit, so this makes one. */
static void begin_target_check(struct upgrade_survey *survey)
{
    if (survey->restore.request.leaderless || restore_is_undo(&survey->restore.request)) {
        check_target(survey, NULL);
        return;
    }
    survey->session = pg_server_session(survey->server, NULL);
    session_run(
        survey->session,
        "BEGIN; SELECT pg_current_xact_id(); COMMIT; SELECT pg_walfile_name(pg_switch_wal() - 1),"
        " setting FROM pg_settings WHERE name = 'max_wal_size'",
        LOOKUP_MS, on_wal_switched, survey);
}

/* ---- directories and programs ---- */

struct job {
    struct upgrade_survey *survey;
    struct pg_paths paths;
    bool restores, clones;
    enum upgrade_finding finding;
    struct err err;
};

static void inspect(void *arg)
{
    struct job *job = arg;
    job->finding = !job->restores && upgrade_files_read(&job->paths).stage != STAGE_NONE
                       ? UPGRADE_FOUND_LEFTOVERS
                       : upgrade_files_obstacle(&job->paths);
    if (!job->restores && !text_equal(job->paths.conf_dir, job->paths.data))
        job->finding = UPGRADE_FOUND_LAYOUT;
    if (job->finding == UPGRADE_FOUND_NOTHING && carry_check(job->paths.data, &job->err) != ERR_OK)
        job->finding = UPGRADE_FOUND_UNREADABLE;
    if (job->finding == UPGRADE_FOUND_NOTHING && job->clones &&
        check_space_beside_old_data(&job->paths, 0, job->restores ? &job->err : NULL) != ERR_OK)
        job->finding = UPGRADE_FOUND_NO_SPACE;
}

static void on_inspected(void *arg)
{
    auto_free struct job *job = arg;
    job->survey->work = source_free(job->survey->work);
    if (job->err.code != ERR_OK)
        answer_with_detail(job->survey, job->finding, job->err.text);
    else if (job->finding == UPGRADE_FOUND_NOTHING && job->survey->runs_restore)
        begin_target_check(job->survey);
    else
        answer(job->survey, job->finding);
}

static void inspect_directories(struct upgrade_survey *survey)
{
    struct job *job = mem_struct(struct job);
    *job = (struct job){ survey, survey->server->paths, survey->restores,
                         !survey->restores ||
                             (!survey->runs_restore && survey->server->state != PG_DOWN) };
    survey->work = loop_work(survey->server->loop, inspect, on_inspected, free, job);
}

static void on_files_checked(void *arg, const struct tool_result *result)
{
    struct upgrade_survey *survey = arg;
    static const char missing[] = "error: missing: ", rejected[] = "error: rejected: ";
    struct err err;
    if (tool_check_result(result, "pgvigil-upgrade", &err) == ERR_OK)
        inspect_directories(survey);
    else if (result->exit_code == 1 && text_starts_with(result->output, missing))
        answer_with_detail(survey, UPGRADE_FOUND_NO_FILE, result->output + strlen(missing));
    else if (result->exit_code == 1 && text_starts_with(result->output, rejected))
        answer_with_detail(survey, UPGRADE_FOUND_BAD_CONFIG, result->output + strlen(rejected));
    else
        answer_with_detail(survey, UPGRADE_FOUND_UNCHECKED, err.text);
    survey->tool = tool_call_free(survey->tool);
}

static void on_files_listed(void *arg, const char *lines, const char *error)
{
    struct upgrade_survey *survey = arg;
    const struct pg_server *server = survey->server;
    const char *program = server->config->upgrade_program;
    auto_text struct text files = text_newf(LIMIT_FRAME, "USED_FILES=%s", lines);
    const char *const args[] = { text_str(&files),
                                 program != NULL ? program : "pgvigil-upgrade",
                                 "files",
                                 "--old-data",
                                 server->paths.data,
                                 "--old-bin",
                                 tools_bin_dir(server->tools),
                                 "--new-bin",
                                 survey->programs.bin_dir,
                                 NULL };
    const struct tool_spec spec = {
        "/usr/bin/env",           args,
        .inherits = true,         .deadline = mono_add(loop_now(server->loop), LOOKUP_MS),
        .done = on_files_checked, .arg = survey
    };
    if (error != NULL)
        answer_with_detail(survey, UPGRADE_FOUND_UNCHECKED, error);
    else
        survey->tool = tools_run(server->tools, &spec);
}

static void check_files(struct upgrade_survey *survey)
{
    /* A member that is down does not hold up the upgrade, like one that is absent. */
    if (survey->major != 0 && survey->server->state == PG_UP)
        survey->files = database_walk_start(
            survey->server, &(struct database_walk_spec){
                                .sql = USED_FILES_SQL, .done = on_files_listed, .arg = survey });
    else
        inspect_directories(survey);
}

static void on_pgbackrest_asked(void *arg, const struct tool_result *result)
{
    struct upgrade_survey *survey = arg;
    struct err err;
    if (result->code == ERR_OK && result->exit_code == 127)
        answer_with_detail(survey, UPGRADE_FOUND_OLD_PGBACKREST, "pgbackrest was not found");
    else if (tool_check_result(result, "pgbackrest version", &err) != ERR_OK)
        answer_with_detail(survey, UPGRADE_FOUND_UNCHECKED, err.text);
    else if (pgbackrest_check_version(result->output, survey->major, &err) != ERR_OK)
        answer_with_detail(survey, UPGRADE_FOUND_OLD_PGBACKREST, err.text);
    else
        check_files(survey);
    survey->tool = tool_call_free(survey->tool);
}

/* That of the backups, or the one that a user's archive_command begins with; otherwise NULL. */
static char *find_pgbackrest(const struct upgrade_survey *survey)
{
    const struct config_backup *backup = &survey->server->config->backup;
    const char *command = conf_configured_value(survey->conf, "archive_command");
    if (survey->server->settings->isolated)
        return NULL;
    if (backup->enabled)
        return mem_strdup(backup->bin);
    if (command == NULL || probe_state(survey->server->probe)->facts.archive_mode == ARCHIVE_OFF)
        return NULL;
    auto_free char *word = mem_strndup(command, strcspn(command, " "));
    bool named = text_equal(word, "pgbackrest") ||
                 (word[0] == '/' && text_equal(strrchr(word, '/'), "/pgbackrest"));
    return named ? take(word) : NULL;
}

static void check_pgbackrest(struct upgrade_survey *survey)
{
    const struct pg_server *server = survey->server;
    auto_free char *program = find_pgbackrest(survey);
    const char *const args[] = { program, "version", NULL };
    const struct tool_spec spec = { "/usr/bin/env",
                                    args,
                                    .inherits = true,
                                    .deadline = mono_add(loop_now(server->loop), LOOKUP_MS),
                                    .done = on_pgbackrest_asked,
                                    .arg = survey };
    if (program != NULL && pgbackrest_needs_check(survey->major))
        survey->tool = tools_run(server->tools, &spec);
    else
        check_files(survey);
}

static void on_programs_listed(void *arg, const struct tool_result *result)
{
    struct upgrade_survey *survey = arg;
    bool listed = result->code == ERR_OK;
    bool found = listed && version_choose(result->output, survey->major, &survey->programs) &&
                 (survey->major == 0 || version_major(survey->programs.version) == survey->major);
    survey->tool = tool_call_free(survey->tool);
    if (!found || !version_has_sync_startup_fix(survey->programs.version))
        answer(survey, listed ? UPGRADE_FOUND_NO_PROGRAMS : UPGRADE_FOUND_UNKNOWN);
    else
        check_pgbackrest(survey);
}

/* pgBackRest does that by itself, and a command without a placeholder stores nothing. */
static bool keeps_versions_apart(const char *command)
{
    return strchr(command, '%') == NULL || strstr(command, "PG_VERSION") != NULL ||
           strstr(command, "pgbackrest") != NULL;
}

/* The new version begins on timeline 1, and would take the old one's history files for its own. */
static bool shares_archive(const struct upgrade_survey *survey, const struct view *view)
{
    if (view->pg.repository || view->pg.timeline.tli == 1)
        return false;
    const char *archive = conf_configured_value(survey->conf, "archive_command");
    const char *restore = conf_configured_value(survey->conf, "restore_command");
    bool archives = probe_state(survey->server->probe)->facts.archive_mode != ARCHIVE_OFF;
    return (archives &&
            (archive == NULL || archive[0] == '\0' || !keeps_versions_apart(archive))) ||
           (restore != NULL && !keeps_versions_apart(restore));
}

static void cancel_survey(struct upgrade_survey *survey)
{
    survey->tool = tool_call_free(survey->tool);
    survey->work = source_free(survey->work);
    survey->files = database_walk_free(survey->files);
    survey->session = session_free(survey->session);
}

static void start_survey(struct upgrade_survey *survey, const struct view *view)
{
    const struct pg_server *server = survey->server;
    const struct tool_spec lookup = programs_lookup_command(server);
    survey->due_since = (struct mono){ 0 };
    survey->detail[0] = survey->answer[0] = '\0';
    survey->major = view->dcs.survey_major;
    survey->restores = view->dcs.survey_restore.kind[0] != '\0';
    survey->runs_restore = view->pg.repository && text_equal(view->dcs.survey_member, view->self);
    survey->restore = restore_in_place_from_view(view, &view->dcs.survey_restore);
    survey->checked_in = server->state;
    if (survey->restores && ssl_check_error(survey->ssl)[0] == '\0')
        inspect_directories(survey);
    else if (!survey->restores && tools_is_configured(server->tools))
        answer(survey, UPGRADE_FOUND_BIN_DIR);
    else if (ssl_check_error(survey->ssl)[0] != '\0')
        answer_with_detail(survey, UPGRADE_FOUND_BAD_CONFIG, ssl_check_error(survey->ssl));
    else if (shares_archive(survey, view))
        answer(survey, UPGRADE_FOUND_SHARED_ARCHIVE);
    else if (server->settings->archive_ignore_before != NULL)
        answer(survey, UPGRADE_FOUND_IGNORED_WAL);
    else if (archiver_is_behind(survey->archiver))
        answer(survey, UPGRADE_FOUND_UNARCHIVED);
    else
        survey->tool = pg_server_run_program(server, lookup.program, lookup.args, LOOKUP_MS,
                                             on_programs_listed, survey);
}

static bool is_slot_of_pgvigil(const struct upgrade_survey *survey, const struct view *view,
                               const char *slot)
{
    char name[LIMIT_NAME];
    for (size_t i = 0; i <= view->dcs.n_peers; i++) {
        member_slot_name(i < view->dcs.n_peers ? view->dcs.peers[i].member.name : view->self, name);
        if (text_equal(name, slot))
            return true;
    }
    return slots_is_managed(survey->slots, slot) || text_starts_with(slot, SLOT_RESERVED_PREFIX);
}

/* A member that is ready for a restore lists the slots that it would lose, as its detail. */
static void count_slots(struct upgrade_survey *survey, struct view *view)
{
    const struct pg_facts *facts = &probe_state(survey->server->probe)->facts;
    auto_text struct text lost = text_new(LIMIT_LOG_LINE);
    bool lists = view->dcs.upgrade.phase == UPGRADE_PREPARING;
    if (lists) {
        text_done(&survey->member_slots);
        survey->member_slots = text_new(LIMIT_FILE);
    }
    for (size_t i = 0; i < facts->n_slots; i++) {
        const struct pg_slot_fact *slot = &facts->slots[i];
        bool returns = slot->physical && is_slot_of_pgvigil(survey, view, slot->name);
        view->upgrade.logical_slots += !slot->physical;
        view->upgrade.idle_slots += !slot->physical && !slot->active;
        bool own = !returns && !slot->synced && !slot->stale &&
                   json_object_get(survey->server->settings->slots, slot->name) == NULL;
        view->upgrade.own_slots |= own;
        if (survey->restores && (own || (!slot->physical && survey->runs_restore)))
            text_addf(&lost, "%s%s", lost.len > 0 ? ", " : "", slot->name);
        if (returns && lists)
            text_addf(&survey->member_slots, "%s,", slot->name);
    }
    if (survey->finding == UPGRADE_FOUND_NOTHING)
        set_detail(view->upgrade.detail, text_str(&lost));
}

void upgrade_survey_update(struct upgrade_survey *survey, struct view *view)
{
    bool begins = survey->watching && view->dcs.survey_revision != survey->asked;
    survey->watching = view->dcs.loaded;
    survey->asked = view->dcs.survey_revision;
    if (begins) {
        cancel_survey(survey);
        survey->due_since = view->now;
    }
    if (survey->due_since.ms != 0 && ssl_check_refresh(survey->ssl, survey->due_since))
        start_survey(survey, view);
    /* The guard runs one program at a time, and a failover must not wait for the repository. */
    if (survey->runs_restore && survey->checked_in == PG_UP && view->pg.state != PG_UP &&
        survey->tool != NULL) {
        cancel_survey(survey);
        refuse_restore(survey, "PostgreSQL has stopped during the check; repeat the request");
    }
    memcpy(view->upgrade.answer, survey->answer, sizeof(survey->answer));
    view->upgrade.survey = survey->answered;
    view->upgrade.finding = survey->finding;
    memcpy(view->upgrade.detail, survey->detail, sizeof(survey->detail));
    view->upgrade.major = version_major(pg_server_version(survey->server));
    if (view->pg.state != PG_UP)
        return;
    view->upgrade.subscribes = probe_state(survey->server->probe)->facts.subscriptions > 0;
    count_slots(survey, view);
}

void upgrade_survey_done(struct upgrade_survey *survey)
{
    cancel_survey(survey);
    text_done(&survey->member_slots);
}
