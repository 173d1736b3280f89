#include "sidecar/postgres/slots/slot_upkeep.h"

#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/file.h"
#include "base/mem.h"
#include "base/platform.h"
#include "sidecar/postgres/slots/rules/slot_copies.h"
#include "sidecar/postgres/slots/rules/slot_tracking.h"
#include "sidecar/postgres/slots/slot_advice.h"
#include "sidecar/postgres/slots/slot_databases.h"
#include "sidecar/postgres/slots/slot_runner.h"
#include "sidecar/postgres/version.h"
#include "json/json.h"

/* How long after PostgreSQL's start a new logical slot waits for members that are being cloned. */
enum { AWAIT_CLONES_MS = 30000 };

struct slot_upkeep {
    const struct pg_server *server;
    struct pg_conf *conf;
    struct slots *members;
    struct slot_runner *runner;
    struct slots *managed;
    struct slot_databases *databases;
    json_t *ignored; /* ignore_slots. It and `specs` have the databases' stored names */
    struct slot_specs specs;
    struct slot_parameters parameters;
    int64_t status_revision;
    int64_t postmaster_start_us;
    struct status status; /* as last read from /status or POST /failsafe */
    const struct status *acknowledged;
    struct status seen, announced;
    struct status published;
    struct slot_tasks tasks;
    char lacks[LIMIT_NAME], saves[LIMIT_NAME]; /* as in struct slot_copies */
};

void slot_upkeep_settings_changed(struct slot_upkeep *upkeep)
{
    auto_json json_t *entries = NULL;
    struct slot_specs specs = { .n = 0 };
    json_decref(upkeep->ignored);
    slot_databases_translate(upkeep->databases, &entries, &upkeep->ignored);
    slot_specs_read(entries, &specs, NULL);
    slot_tracking_redeclare(&specs, &upkeep->specs);
    slot_specs_done(&upkeep->specs);
    upkeep->specs = specs;
    slot_runner_reset_backoff(upkeep->runner);
}

struct slot_upkeep *slot_upkeep_new(const struct pg_server *server, struct pg_conf *conf,
                                    struct slots *members)
{
    struct slot_upkeep *upkeep = mem_struct(struct slot_upkeep);
    char path[LIMIT_PATH];
    upkeep->server = server;
    upkeep->conf = conf;
    upkeep->members = members;
    upkeep->runner = slot_runner_new(server, &upkeep->announced);
    upkeep->databases = slot_databases_new(server);
    upkeep->managed =
        slots_new(server->loop, path_join(path, server->paths.state_dir, "permanent_slots"));
    slot_upkeep_settings_changed(upkeep);
    return upkeep;
}

struct slot_upkeep *slot_upkeep_free(struct slot_upkeep *upkeep)
{
    if (upkeep == NULL)
        return NULL;
    slot_runner_free(upkeep->runner);
    slot_databases_free(upkeep->databases);
    json_decref(upkeep->ignored);
    slots_free(upkeep->managed);
    slot_specs_done(&upkeep->specs);
    status_done(&upkeep->status);
    status_done(&upkeep->seen);
    status_done(&upkeep->announced);
    status_done(&upkeep->published);
    free(upkeep->tasks.item);
    free(upkeep);
    return NULL;
}

void slot_upkeep_set_status(struct slot_upkeep *upkeep, const char *value, int64_t revision)
{
    if (revision != upkeep->status_revision &&
        status_from_json(value, strlen(value), &upkeep->status, NULL) == ERR_OK)
        upkeep->status_revision = revision;
}

void slot_upkeep_set_failsafe_slots(struct slot_upkeep *upkeep, const json_t *slots)
{
    /* A request can come without slot positions. */
    if (json_object_size(slots) > 0)
        status_slots_from_json(slots, &upkeep->status);
}

void slot_upkeep_set_member_lsns(struct slot_upkeep *upkeep, const struct status *positions)
{
    upkeep->acknowledged = positions;
}

static void track_slots(struct slot_upkeep *upkeep, const struct slot_input *input)
{
    const struct slot_records records = { upkeep->members, upkeep->managed, &upkeep->seen,
                                          &upkeep->announced };
    enum task_role role = slots_task_role(input);
    slot_tracking_update(&records, input);
    if (role != TASK_ROLE_NONE)
        slots_save(records.managed);
    if (role == TASK_ROLE_FOLLOW)
        slots_save(records.members);
}

static void update_parameters(struct slot_upkeep *upkeep, const struct slot_input *input)
{
    struct slot_parameters wanted = slot_rules_parameters(input);
    wanted.sync = wanted.sync && pg_server_version(upkeep->server) >= 170000;
    if (wanted.feedback == upkeep->parameters.feedback && wanted.sync == upkeep->parameters.sync)
        return;
    upkeep->parameters = wanted;
    conf_set_slot_parameters(upkeep->conf, wanted.feedback, wanted.sync);
    conf_compare_with_disk(upkeep->conf);
}

static void report_declarations(const struct slot_upkeep *upkeep, const struct slot_spec *renamed)
{
    const struct pg_server *server = upkeep->server;
    if (renamed != NULL && !alarm_active(server->alarms, ALARM_SLOT_FAILING))
        alarm_raise(
            server->alarms, ALARM_SLOT_FAILING,
            "replication slot %s: it is kept in database \"%s\", but declared for \"%s\", so a new standby may get no copy. After a rename, correct the setting \"slots\"; otherwise drop the slot with its unread changes, which has it recreated",
            renamed->name, renamed->database, renamed->declared_database);
    if (upkeep->specs.excess > 0)
        alarm_raise(
            server->alarms, ALARM_SLOT_FAILING,
            "the setting \"slots\" has more than %d entries, so the last %zu are not created "
            "and would not survive a failover. Remove entries %s",
            LIMIT_PERMANENT_SLOTS, upkeep->specs.excess,
            platform_is_kubernetes() ? "from the Helm value settings.slots"
                                     : "with \"pgvigilctl edit-config\"");
}

static void report_copies(struct slot_upkeep *upkeep, const struct slot_input *input)
{
    const struct slot_copies copies = slot_copies_compare(input);
    auto_text struct text message = text_new(LIMIT_LOG_LINE);
    (void)text_copy(upkeep->lacks, sizeof(upkeep->lacks), copies.lacks);
    (void)text_copy(upkeep->saves, sizeof(upkeep->saves), copies.saves);
    if (slot_advise_declaration(input, platform_is_kubernetes(), &message) > 0)
        alarm_raise(upkeep->server->alarms, ALARM_SLOT_UNDECLARED, "%s", text_str(&message));
    else
        alarm_clear(upkeep->server->alarms, ALARM_SLOT_UNDECLARED);
}

void slot_upkeep_fill_facts(const struct slot_upkeep *upkeep, struct pg_facts *facts)
{
    memcpy(facts->lacks_slot, upkeep->lacks, sizeof(facts->lacks_slot));
    memcpy(facts->saves_slot, upkeep->saves, sizeof(facts->saves_slot));
}

void slot_upkeep_run(struct slot_upkeep *upkeep, struct view *view)
{
    const struct pg_server *server = upkeep->server;
    const struct settings *settings = server->settings;
    if (slot_databases_update(upkeep->databases))
        slot_upkeep_settings_changed(upkeep);
    bool names_known = slot_databases_are_known(upkeep->databases);
    const struct slot_input input = {
        .view = view,
        .facts = &probe_state(server->probe)->facts,
        .queryable = probe_state(server->probe)->queryable && names_known,
        .specs = &upkeep->specs,
        .entries = settings->slots,
        .ignored = upkeep->ignored,
        .status = &upkeep->status,
        .seen = &upkeep->seen,
        .announced = &upkeep->announced,
        .acknowledged = upkeep->acknowledged,
        .members = upkeep->members,
        .managed = upkeep->managed,
        .ttl_s = settings->member_slots_ttl_s,
        .use_slots = settings->use_slots,
        .leader_is_standby = settings->standby.active,
        .wal_logical =
            settings->wal_logical || version_decodes_at_replica_level(pg_server_version(server)),
        .config_known = view->dcs.loaded && dcs_has_config(&view->dcs) && settings->config != NULL,
        .await_clones = mono_diff(view->now, view->pg.state_since) < AWAIT_CLONES_MS,
    };
    if (input.facts->postmaster_start_us != upkeep->postmaster_start_us)
        slot_runner_reset_backoff(upkeep->runner);
    upkeep->postmaster_start_us = input.facts->postmaster_start_us;
    const struct slot_spec *renamed =
        names_known ? slot_tracking_follow_renames(&upkeep->specs, &input) : NULL;
    track_slots(upkeep, &input);
    update_parameters(upkeep, &input);
    slot_rules_plan(&input, &upkeep->tasks);
    slot_runner_run(upkeep->runner, &input, &upkeep->tasks);
    report_declarations(upkeep, renamed);
    report_copies(upkeep, &input);
    if (upkeep->parameters.sync && view->pg.state == PG_UP && view->pg.in_recovery &&
        view_self_leads(view))
        slot_runner_stop_sync(upkeep->runner);
    if (slots_task_role(&input) == TASK_ROLE_LEAD && settings->config != NULL)
        slot_rules_build_status(&input, &upkeep->published);
    else if (view_self_leads(view))
        status_copy(&upkeep->published, &upkeep->status); /* republish /status unchanged */
    view->pg.standby.slot_files_due = slot_runner_wants_restart(upkeep->runner);
}

const struct status *slot_upkeep_status(const struct slot_upkeep *upkeep)
{
    return &upkeep->published;
}

void slot_upkeep_take_staged_files(struct slot_upkeep *upkeep, struct slot_files *ret_files)
{
    slot_runner_take_files(upkeep->runner, ret_files);
}
