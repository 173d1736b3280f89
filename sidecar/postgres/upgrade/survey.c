#include "sidecar/postgres/upgrade/survey.h"

#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/mem.h"
#include "sidecar/postgres/programs.h"
#include "sidecar/postgres/storage/aside.h"
#include "sidecar/postgres/upgrade/files.h"

enum { LOOKUP_MS = 10000 };

static void answer(struct upgrade_survey *survey, enum upgrade_finding finding)
{
    survey->finding = finding;
    survey->answered = survey->asked;
    pg_server_changed(survey->server);
}

struct job {
    struct upgrade_survey *survey;
    struct pg_paths paths;
    enum upgrade_finding finding;
};

static void inspect(void *arg)
{
    struct job *job = arg;
    job->finding = upgrade_files_read(&job->paths).stage != STAGE_NONE
                       ? UPGRADE_FOUND_LEFTOVERS
                       : upgrade_files_obstacle(&job->paths);
    if (job->finding == UPGRADE_FOUND_NOTHING &&
        check_space_beside_old_data(&job->paths, 0, NULL) != ERR_OK)
        job->finding = UPGRADE_FOUND_NO_SPACE;
}

static void on_inspected(void *arg)
{
    auto_free struct job *job = arg;
    job->survey->work = source_free(job->survey->work);
    answer(job->survey, job->finding);
}

static void on_programs_listed(void *arg, const struct tool_result *result)
{
    struct upgrade_survey *survey = arg;
    bool listed = result->code == ERR_OK;
    bool found = listed && version_choose(result->output, survey->major, &survey->programs) &&
                 (survey->major == 0 || version_major(survey->programs.version) == survey->major);
    survey->tool = tool_call_free(survey->tool);
    if (!found || !version_has_sync_startup_fix(survey->programs.version)) {
        answer(survey, listed ? UPGRADE_FOUND_NO_PROGRAMS : UPGRADE_FOUND_UNKNOWN);
        return;
    }
    struct job *job = mem_struct(struct job);
    *job = (struct job){ survey, survey->server->paths };
    survey->work = loop_work(survey->server->loop, inspect, on_inspected, free, job);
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

static void start_survey(struct upgrade_survey *survey, const struct view *view)
{
    const struct pg_server *server = survey->server;
    const struct tool_spec lookup = programs_lookup_command(server);
    survey->tool = tool_call_free(survey->tool);
    survey->work = source_free(survey->work);
    survey->major = view->dcs.survey_major;
    if (tools_is_configured(server->tools))
        answer(survey, UPGRADE_FOUND_BIN_DIR);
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

static void count_slots(struct upgrade_survey *survey, struct view *view)
{
    const struct pg_facts *facts = &probe_state(survey->server->probe)->facts;
    bool lists = view->dcs.upgrade.phase == UPGRADE_PREPARING;
    if (lists) {
        text_done(&survey->idle_slots);
        survey->idle_slots = text_new(LIMIT_FILE);
    }
    for (size_t i = 0; i < facts->n_slots; i++) {
        const struct pg_slot_fact *slot = &facts->slots[i];
        bool idle = !slot->physical && !slot->active;
        view->upgrade.logical_slots += !slot->physical;
        view->upgrade.idle_slots += idle;
        view->upgrade.own_slots |=
            facts->in_recovery && !slot->physical && !slot->synced && !slot->stale &&
            json_object_get(survey->server->settings->slots, slot->name) == NULL;
        if (idle && lists && view->upgrade.major >= UPGRADE_KEEPS_SLOTS_FROM)
            text_addf(&survey->idle_slots, "%s\n", slot->name);
    }
}

void upgrade_survey_update(struct upgrade_survey *survey, struct view *view)
{
    bool begins = survey->watching && view->dcs.survey_revision != survey->asked;
    survey->watching = view->dcs.loaded;
    survey->asked = view->dcs.survey_revision;
    if (begins)
        start_survey(survey, view);
    view->upgrade.survey = survey->answered;
    view->upgrade.finding = survey->finding;
    view->upgrade.major = version_major(pg_server_version(survey->server));
    if (view->pg.state != PG_UP)
        return;
    view->upgrade.subscribes = probe_state(survey->server->probe)->facts.subscriptions > 0;
    count_slots(survey, view);
}

void upgrade_survey_done(struct upgrade_survey *survey)
{
    tool_call_free(survey->tool);
    source_free(survey->work);
    text_done(&survey->idle_slots);
}
