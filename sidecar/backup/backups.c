#include "sidecar/backup/backups.h"

#include <inttypes.h>
#include <stdio.h>
#include <strings.h>

#include "base/clean.h"
#include "base/log.h"
#include "base/mem.h"
#include "cluster/backup.h"
#include "settings/parameters.h"
#include "sidecar/backup/mailbox.h"
#include "sidecar/core/upgrade/obstacles.h"
#include "sidecar/core/upkeep/archive_clock.h"
#include "sidecar/postgres/access/damage_check.h"
#include "sidecar/postgres/conf/pgpass.h"
#include "sidecar/postgres/storage/archive_conflict.h"
#include "json/json.h"

#define AGENT_ABSENT                                                                               \
    "pgvigil-backup is not running on this member; check the container \"backup\", or run "        \
    "\"systemctl enable --now pgvigil-backup.timer\""

enum { STUCK_S = 10 }; /* at this archive lag, pgvigil-backup checks the repository more often */

struct backups {
    struct loop *loop;
    struct postgres *pg;
    const struct pg_server *server;
    struct publish *publish;
    const struct cluster *cluster;
    const struct view *view;
    struct mailbox *mailbox; /* NULL: not enabled */

    json_t *role; /* as sent to pgvigil-backup; NULL: not known yet */
    int64_t role_since_s;
    int64_t searched_for_s; /* the start of the last backup that began a search for damage */
    uint64_t demand;        /* for that search */
    lsn_t archived_since;
    uint64_t archived_before;        /* the oldest segment that has yet to be archived */
    char primary_backup[LIMIT_NAME]; /* the newest backup of another member that leads */
    json_t *request;                 /* the pending backup request; NULL: none */
    const char *misconfigured;       /* why the primary does not archive with pgBackRest; static */
    struct archive_clock clock;
    char unwritten[WAL_NAME_MAX]; /* an archived segment that this primary has yet to complete */

    json_t *report;
    char announced[LIMIT_NAME]; /* label of the last backup for which an event was published */
};

static int64_t now_s(void)
{
    return clock_wall().ms / 1000;
}

static const char *text_at(json_t *object, const char *path)
{
    return json_string_value(json_at_path(object, path));
}

static bool is_primary(const struct backups *backups)
{
    return json_true_at(backups->role, "primary");
}

/* ---- the report ---- */

static bool agent_is_absent(const struct backups *backups)
{
    int64_t updated_s = json_int_at_path(mailbox_status(backups->mailbox), "updated");
    return now_s() - (updated_s > backups->role_since_s ? updated_s : backups->role_since_s) >
           BACKUP_STATUS_MAX_AGE_S;
}

/* Returns why this primary cannot take a backup, or NULL if it can. */
static const char *backup_blocker(const struct backups *backups)
{
    if (backups->misconfigured != NULL || !is_primary(backups))
        return backups->misconfigured;
    if (mailbox_error(backups->mailbox) != NULL)
        return mailbox_error(backups->mailbox);
    return agent_is_absent(backups) ? AGENT_ABSENT : NULL;
}

static const char *failure_message(const struct backups *backups, json_t *current)
{
    static const char *const paths[] = { "repository_error", "failure.message", "schedule_error" };
    const char *message = backup_blocker(backups);
    for (size_t i = 0; message == NULL && is_primary(backups) && i < 3; i++)
        message = text_at(current, paths[i]);
    return message;
}

static void copy_field(json_t *to, const char *key, json_t *from, const char *path)
{
    json_t *value = json_at_path(from, path);
    if (value != NULL)
        json_object_set(to, key, value);
}

static void add_recovery_window(const struct backups *backups, json_t *report)
{
    json_t *list = json_object_get(report, "backups");
    json_t *last = json_array_get(list, json_array_size(list) - 1);
    int64_t until_s = json_int_at_path(last, "stop");
    if (last != NULL)
        json_object_set(report, "last", last);
    if (is_primary(backups) && backups->clock.archived_until_s > until_s)
        until_s = backups->clock.archived_until_s;
    /* The window begins after a gap, or ends before it until a later backup exists. */
    if (json_int_at_path(report, "gap.until") != 0)
        json_object_set(report, "recoverable_from", json_at_path(report, "gap.until"));
    else if (json_int_at_path(report, "gap.from") != 0)
        until_s = json_int_at_path(report, "gap.from");
    else if (json_object_get(report, "gap") != NULL)
        json_object_del(report, "recoverable_from");
    int64_t from_s = json_int_at(report, "recoverable_from");
    if (from_s != 0)
        json_object_set_new(report, "recoverable_until",
                            json_integer(until_s > from_s ? until_s : from_s));
}

static void make_report(struct backups *backups)
{
    json_t *status = mailbox_status(backups->mailbox);
    /* Ignore a status that pgvigil-backup wrote while this member had another role. */
    json_t *current = json_equal(json_object_get(status, "role"), backups->role) ? status : NULL;
    json_t *report = json_pack("{s:b,s:I,s:[]}", "primary", is_primary(backups), "time",
                               (json_int_t)now_s(), "backups");
    const char *message = failure_message(backups, current);
    copy_field(report, "repository_read", status, "catalog.time");
    copy_field(report, "backups", status, "catalog.backups");
    copy_field(report, "count", status, "catalog.count");
    copy_field(report, "last_full", status, "catalog.newest.full");
    copy_field(report, "recoverable_from", status, "catalog.recoverable_from");
    copy_field(report, "earlier_window", status, "catalog.earlier_window");
    copy_field(report, "damaged", status, "catalog.damaged");
    copy_field(report, "last_sound", status, "catalog.last_sound");
    copy_field(report, "verification", status, "verification");
    copy_field(report, "request", status, "request");
    copy_field(report, "expiry_held", current, "expiry_held");
    copy_field(report, "tries", current, "tries");
    copy_field(report, "gap", current, "gap");
    copy_field(report, "next", current, "next");
    copy_field(report, "foreign_timeline", current, "foreign_timeline");
    copy_field(report, "timeline_clash", current, "timeline_clash");
    copy_field(report, "running", backup_blocker(backups) == NULL ? current : NULL, "running");
    copy_field(report, "queued", backups->request, "id");
    if (message != NULL)
        json_object_set_new(report, "failure", json_pack("{s:s}", "message", message));
    if (restore_is_unfinished(&backups->view->dcs.upgrade)) {
        json_object_set_new(report, "restore_unfinished", json_true());
        json_object_set_new(report, "restore_undoable",
                            json_boolean(backups->view->dcs.upgrade.restored.original != 0));
    }
    if (backups->view->upgrade.restore_obstacle > UPGRADE_FOUND_NOTHING)
        json_object_set_new(
            report, "restore_obstacle",
            json_string(upgrade_finding_text(backups->view->upgrade.restore_obstacle)));
    add_recovery_window(backups, report);
    json_decref(backups->report);
    backups->report = report;
}

json_t *backups_report(const struct backups *backups)
{
    return backups->report;
}

const char *backups_newest_label(const struct backups *backups)
{
    return json_text_at_path(backups->report, "last.label");
}

static void add_sharing_alarm(const struct backups *backups, struct alarms *alarms)
{
    if (backups->role == NULL)
        return;
    const json_t *missing = json_object_get(mailbox_status(backups->mailbox), "missing_backup");
    const char *label = json_string_or_empty(missing, "label");
    const char *error = json_string_at(missing, "error");
    bool may_succeed = backups->primary_backup[0] != '\0' && !backups->view->tags.nofailover;
    if (is_primary(backups) && json_true_at(missing, "successor"))
        alarm_raise(
            alarms, ALARM_BACKUP_NOT_SHARED,
            "this primary's repository lacks backup %s of its predecessor, so earlier times "
            "cannot be recovered from here. Give every member the same repository. To "
            "continue without those backups, run \"pgvigilctl backup\"",
            label);
    else if (may_succeed && agent_is_absent(backups))
        alarm_raise(
            alarms, ALARM_BACKUP_NOT_SHARED,
            "it is not known whether this standby sees the primary's backups: " AGENT_ABSENT);
    else if (may_succeed && missing != NULL)
        alarm_raise(alarms, ALARM_BACKUP_NOT_SHARED,
                    "this standby does not see the primary's backup %s, so a failover to it would "
                    "leave the backups behind. Give every member the same repository, and check "
                    "that it is mounted%s%s",
                    label, error != NULL ? ". Reading it failed: " : "",
                    error != NULL ? error : "");
}

static void add_isolated_copy_alarm(const struct backups *backups, struct alarms *alarms)
{
    const struct settings *settings = backups->server->settings;
    bool archives = parameters_find(settings->parameters, "archive_command") != NULL ||
                    parameters_find(settings->parameters, "archive_library") != NULL;
    if (!settings->isolated || !view_self_leads(backups->view) ||
        (backups->mailbox == NULL && !archives))
        return;
    alarm_raise(alarms, backups->mailbox != NULL ? ALARM_BACKUP_FAILING : ALARM_ARCHIVE_FAILING,
                "WAL is not archived and no backups are taken because this cluster is an isolated "
                "copy. Give it an archive of its own, then run \"pgvigilctl edit-config -s "
                "isolated=null\" and \"pgvigilctl restart --pending\"");
}

static void add_timeline_alarm(const struct backups *backups, struct alarms *alarms)
{
    int64_t foreign = json_int_at_path(backups->report, "foreign_timeline");
    int64_t own = json_int_at_path(backups->role, "timeline");
    if (json_true_at(backups->report, "timeline_clash"))
        alarm_raise(alarms, ALARM_FOREIGN_TIMELINE,
                    "another server has archived a timeline %" PRId64 " of its own, so this "
                    "cluster's WAL cannot be archived. Stop that server, and point the cluster at "
                    "an unused repository path (the chart's backup.path, or repo1-path)",
                    own);
    else if (backups->unwritten[0] != '\0')
        archive_conflict_raise(alarms, backups->unwritten);
    else if (foreign != 0 && !alarm_active(alarms, ALARM_FOREIGN_TIMELINE))
        alarm_raise(alarms, ALARM_FOREIGN_TIMELINE,
                    "the archive has timeline %" PRId64 " of another server, probably a restored "
                    "copy, and the cluster is on timeline %" PRId64 ". Stop that server's "
                    "archiving, then run \"pgvigilctl switchover\" and \"pgvigilctl backup --type "
                    "full\"",
                    foreign, own);
}

static void add_damage_alarm(const struct backups *backups, struct alarms *alarms)
{
    if (!is_primary(backups) || text_at(backups->report, "damaged") == NULL)
        return;
    const char *sound = text_at(backups->report, "last_sound");
    alarm_raise(
        alarms, ALARM_BACKUP_DAMAGED,
        "backup %s is of a damaged primary: it has pages with invalid checksums, or lacks a file. %s%s. A standby may have that data intact, so do not reinitialize any before you have checked. "
        "After the repair, take a full backup",
        json_text_at_path(backups->report, "damaged"),
        sound != NULL ? "No backup expires, to keep the last sound one, "
                      : "There is no sound backup",
        sound != NULL ? sound : "");
}

/* The archiver has reported success for the missing file, so no other alarm shows this. */
static void add_window_alarm(const struct backups *backups, struct alarms *alarms)
{
    const json_t *gap = json_object_get(backups->report, "gap");
    if (is_primary(backups) && gap != NULL && json_int_at(gap, "until") == 0 &&
        !alarm_active(alarms, ALARM_ARCHIVE_GAP))
        alarm_raise(alarms, ALARM_ARCHIVE_GAP,
                    "the archive lacks WAL file %s, so no later time can be recovered although WAL "
                    "is archived. If archive-push-queue-max has discarded it, raise or remove that "
                    "option of pgBackRest. Then run \"pgvigilctl backup\"",
                    json_string_or_empty(gap, "file"));
}

/* A weekly verification stays within the limit. */
static void add_expiry_alarm(const struct backups *backups, struct alarms *alarms)
{
    enum { VERIFIED_WITHIN_S = 8 * 86400 };
    const json_t *held = json_object_get(backups->report, "expiry_held");
    if (held != NULL && now_s() - json_int_at_path(held, "verification.time") > VERIFIED_WITHIN_S)
        alarm_raise(
            alarms, ALARM_BACKUP_UNVERIFIED,
            "backup %s is kept past the retention, because it is the newest one that "
            "has passed verification. Verify the latest: run \"kubectl create job verify-now "
            "--from=cronjob/%s-verify\" or \"systemctl start pgvigil-verify\". If you no "
            "longer verify, see docs/runbook.md#backup-unverified",
            json_text_at_path(held, "verification.backup"), backups->server->config->scope);
}

static void add_unfinished_restore_alarm(const struct backups *backups, struct alarms *alarms)
{
    enum { FINISHED_WITHIN_S = 86400 };
    const struct upgrade *record = &backups->view->dcs.upgrade;
    if (is_primary(backups) && restore_is_unfinished(record) &&
        now_s() - record->restored.id / 1000 > FINISHED_WITHIN_S)
        alarm_raise(
            alarms, ALARM_BACKUP_FAILING,
            "no backup expires and the repository grows, because the last restore has been "
            "unfinished for over a day. If the restored data is right, run \"pgvigilctl restore --finish\"");
}

void backups_add_alarms(const struct backups *backups, struct alarms *alarms)
{
    json_t *verification = json_object_get(backups->report, "verification");
    const char *failure = text_at(backups->report, "failure.message");
    const char *label = text_at(verification, "backup"), *why = text_at(verification, "message");
    add_timeline_alarm(backups, alarms);
    add_damage_alarm(backups, alarms);
    add_window_alarm(backups, alarms);
    add_expiry_alarm(backups, alarms);
    add_sharing_alarm(backups, alarms);
    if (failure != NULL)
        alarm_raise(alarms, ALARM_BACKUP_FAILING, "%s", failure);
    else
        add_unfinished_restore_alarm(backups, alarms);
    add_isolated_copy_alarm(backups, alarms);
    if (is_primary(backups) && json_is_false(json_object_get(verification, "ok")))
        alarm_raise(alarms, ALARM_BACKUP_VERIFY_FAILED,
                    "the test restore of backup %s failed: %s. No backup expires meanwhile. Run "
                    "\"pgvigilctl backup --type full\", then verify again",
                    label != NULL ? label : "", why != NULL ? why : "");
}

static void publish_completion(struct backups *backups)
{
    json_t *last = json_object_get(backups->report, "last");
    const char *label = text_at(last, "label");
    if (label == NULL || !is_primary(backups) ||
        json_int_at_path(last, "stop") < backups->role_since_s ||
        strcmp(label, backups->announced) == 0)
        return;
    (void)text_copy(backups->announced, sizeof(backups->announced), label);
    auto_text struct text text =
        text_newf(LIMIT_LOG_LINE, "backup %s completed in %" PRId64 " s", backups->announced,
                  json_int_at_path(last, "stop") - json_int_at_path(last, "start"));
    if (json_true_at(last, "damaged"))
        text_add(&text, ", but is damaged");
    log_with(LOG_LEVEL_INFO, (struct log_fields){ .event = "backup-completed" }, "%s",
             text_str(&text));
    publish_event(backups->publish, "backup-completed", text_str(&text));
}

/* ---- instructions for pgvigil-backup ---- */

/* Returns a JSON object that maps each timeline to its end LSN; NULL if that is not known. */
static json_t *timeline_history_json(const struct backups *backups)
{
    const struct timeline *timeline = &backups->view->pg.timeline;
    char name[sizeof("00000001")];
    if (!is_primary(backups) || timeline->tli == 0)
        return NULL;
    json_t *history = json_object();
    for (uint32_t i = 0; i <= timeline->n; i++) {
        bool former = i < timeline->n;
        (void)snprintf(name, sizeof(name), "%08X",
                       former ? timeline->entries[i].tli : timeline->tli);
        json_object_set_new(
            history, name,
            json_integer(former ? (json_int_t)timeline->entries[i].switch_at : INT64_MAX));
    }
    return history;
}

/* Unlike the system identifier, this differs between a cluster and its restored copies. */
static json_t *identity_json(const struct backups *backups)
{
    uint64_t id = cluster_identity(backups->cluster).cluster_id;
    if (id == 0)
        return NULL;
    return json_sprintf("%" PRIx64 "%s", id, backups->server->config->prefix);
}

static json_t *predecessor_json(const struct backups *backups)
{
    uint64_t id = upgrade_predecessor(&backups->view->dcs.upgrade);
    return id != 0 ? json_sprintf("%" PRIu64, id) : NULL;
}

/* The timeline and position that the last restore returned to; NULL if they are not known. */
static json_t *restored_point_json(const struct view *view)
{
    const struct timeline *own = &view->pg.timeline;
    for (uint32_t i = 0; i < own->n; i++)
        if ((i + 1 < own->n ? own->entries[i + 1].tli : own->tli) ==
            view->dcs.upgrade.restored.timeline)
            return json_sprintf("%08X-%" PRIX64, own->entries[i].tli, own->entries[i].switch_at);
    return NULL;
}

/* T3. NULL for a cluster that was never restored in place. */
static json_t *restore_json(const struct backups *backups)
{
    const struct dcs_view *dcs = &backups->view->dcs;
    bool pending = upgrade_is_restore(&dcs->upgrade) && upgrade_is_pending(&dcs->upgrade);
    if (!pending && dcs->upgrade.restored.id == 0)
        return NULL;
    return json_pack("{s:I,s:I,s:o*,s:I,s:I,s:b}", "original",
                     (json_int_t)dcs->upgrade.restored.original, "undone",
                     (json_int_t)dcs->upgrade.restored.undone, "point",
                     restored_point_json(backups->view), "segment_size",
                     (json_int_t)postgres_segment_size(backups->pg), "timeline",
                     (json_int_t)restore_first_timeline(&dcs->upgrade, dcs->initialize),
                     "unfinished", pending || restore_is_unfinished(&dcs->upgrade));
}

/* A backup may expire the last one that has a lost file, so each is accompanied by a search (H2). */
static json_t *search_json(struct backups *backups)
{
    struct damage_check *check = postgres_damage_check(backups->pg);
    int64_t start_s = json_int_at_path(mailbox_status(backups->mailbox), "running.start");
    if (start_s != 0 && start_s != backups->searched_for_s && is_primary(backups)) {
        backups->searched_for_s = start_s;
        backups->demand = damage_check_demand(check);
    }
    if (!is_primary(backups)) { /* the backup can outlast a short halt, and needs a new search */
        backups->demand = 0;
        backups->searched_for_s = 0;
    }
    if (backups->demand == 0) /* a restart forgets the demand, but searches again */
        return json_pack("{s:b}", "pending", is_primary(backups) && backups->view->pg.unsearched);
    return json_pack("{s:I,s:b,s:s}", "start", (json_int_t)backups->searched_for_s, "pending",
                     !damage_check_has_answered(check, backups->demand), "obstacle",
                     backups->view->pg.search_obstacle);
}

/* True if a standby sees this primary's newest backup. */
static bool repository_is_shared(const struct backups *backups)
{
    const struct dcs_view *dcs = &backups->view->dcs;
    const char *label = backups_newest_label(backups);
    for (size_t i = 0; i < dcs->n_peers && label[0] != '\0'; i++)
        if (dcs->peers[i].has_key && text_equal(dcs->peers[i].member.backup, label))
            return is_primary(backups);
    return false;
}

static void send_instructions(struct backups *backups)
{
    const struct pg_paths *paths = &backups->server->paths;
    const struct config_login *superuser = &backups->server->config->postgresql.superuser;
    if (backups->role == NULL)
        return;
    mailbox_set_instructions(
        backups->mailbox,
        json_pack(
            "{s:b,s:O,s:I,s:s,s:s,s:i,s:s*,s:s,s:O*,s:o*,s:o*,s:o*,s:b,s:o*,s:o*,s:I,s:I,s:s*,s:b}",
            "archive_stuck", archiver_lag_s(postgres_archiver(backups->pg)) >= STUCK_S, "role",
            backups->role, "archived_since", (json_int_t)backups->archived_since, "data_dir",
            paths->data, "host", paths->local_host, "port", paths->port, "pgpass",
            pgpass_file_for(paths, superuser), "user", superuser->username, "request",
            backups->request, "history", timeline_history_json(backups), "cluster",
            identity_json(backups), "predecessor", predecessor_json(backups), "damaged",
            backups->view->pg.damage[0] != '\0', "restore", restore_json(backups), "search",
            search_json(backups), "segment_size", (json_int_t)postgres_segment_size(backups->pg),
            "archived_before", (json_int_t)backups->archived_before, "primary_backup",
            backups->primary_backup[0] != '\0' ? backups->primary_backup : NULL, "shared",
            repository_is_shared(backups)));
}

static void on_status_polled(void *arg)
{
    struct backups *backups = arg;
    json_t *answered = json_at_path(mailbox_status(backups->mailbox), "request.id");
    if (json_equal(answered, json_object_get(backups->request, "id")) || !is_primary(backups) ||
        backup_blocker(backups) != NULL)
        json_decref(take(backups->request));
    send_instructions(backups);
    make_report(backups);
    json_t *foreign = json_object_get(backups->report, "foreign_timeline");
    if (foreign != NULL)
        archiver_set_foreign_timeline(postgres_archiver(backups->pg),
                                      (uint32_t)json_integer_value(foreign));
    publish_completion(backups);
}

static const char *find_misconfiguration(const struct backups *backups)
{
    const char *name;
    json_t *value;
    json_object_foreach (backups->server->settings->parameters, name, value)
        if (!json_is_null(value) &&
            (strcasecmp(name, "archive_command") == 0 || strcasecmp(name, "archive_library") == 0))
            return "no backups are taken because postgresql.parameters sets archive_command or "
                   "archive_library; remove it, or disable backup.enabled";
    if (postgres_facts(backups->pg)->archive_mode == ARCHIVE_OFF)
        return "no backups are taken because archive_mode is off; remove it from "
               "postgresql.parameters if it is set there, and run \"pgvigilctl restart --pending\"";
    return NULL;
}

static void set_role(struct backups *backups, bool primary)
{
    const struct view *view = backups->view;
    auto_json json_t *role = json_pack("{s:b,s:I,s:o}", "primary", primary, "timeline",
                                       (json_int_t)(primary ? view->pg.timeline.tli : 0),
                                       "system_id", json_sprintf("%" PRIu64, view->dcs.initialize));
    if (json_equal(role, backups->role))
        return;
    json_decref(backups->role);
    backups->role = take(role);
    backups->role_since_s = now_s();
    backups->unwritten[0] = backups->primary_backup[0] = '\0';
    backups->clock = (struct archive_clock){ .archived_until_s = 0 };
    send_instructions(backups);
    make_report(backups);
}

/* Returns the LSN before which archive_ignore_before declares WAL as lost, or LSN_NONE. A backup
 * from before that LSN cannot be recovered to the present. */
static lsn_t ignored_wal_end(const struct backups *backups, uint64_t segment_size)
{
    const struct pg_view *pg = &backups->view->pg;
    const char *name = backups->server->settings->archive_ignore_before;
    struct wal_file file;
    lsn_t end = LSN_NONE;
    if (name == NULL || !wal_file_parse(name, segment_size, &file))
        return LSN_NONE;
    for (uint32_t i = 0; i < pg->timeline.n && pg->timeline.entries[i].tli < file.tli; i++)
        end = pg->timeline.entries[i].switch_at;
    if (file.segment != WAL_HISTORY && file.segment <= pg->position / segment_size)
        end = file.segment * segment_size;
    return end;
}

/* After a return to snapshots, the segments that would collide first may have expired. Only a
 * position from after the listing can show that the archive is ahead. */
static void compare_end_of_archive(struct backups *backups, uint64_t size, int64_t probed_s)
{
    const struct pg_view *pg = &backups->view->pg;
    const json_t *catalog = json_object_get(mailbox_status(backups->mailbox), "catalog");
    const char *name = json_string_or_empty(catalog, "last_wal");
    int64_t listed_s = json_int_at(catalog, "time");
    struct wal_file last;
    if (!is_primary(backups) || listed_s < backups->role_since_s || probed_s <= listed_s + 1)
        return;
    bool ahead = wal_file_parse(name, size, &last) && last.tli == pg->timeline.tli &&
                 last.segment > pg->position / size;
    (void)text_copy(backups->unwritten, WAL_NAME_MAX, ahead ? name : "");
}

static void update_archive_progress(struct backups *backups, const struct archive_ledger *ledger)
{
    const struct view *view = backups->view;
    uint64_t size = postgres_segment_size(backups->pg);
    int64_t age_ms = mono_diff(view->now, postgres_facts(backups->pg)->answered_at);
    if (size == 0)
        return;
    const struct wal_moment now = { view->pg.position / size, (clock_wall().ms - age_ms) / 1000 };
    uint64_t since = ledger->began != 0 ? ledger->began : ledger->since;
    lsn_t began = since <= now.segment ? since * size : LSN_NONE;
    lsn_t gap_end = ignored_wal_end(backups, size);
    backups->archived_since = gap_end > began ? gap_end : began;
    compare_end_of_archive(backups, size, (clock_wall().ms - age_ms) / 1000);
    if (now.segment < backups->clock.writing.segment) /* a restore has taken the cluster back */
        backups->clock = (struct archive_clock){ .archived_until_s = 0 };
    uint64_t needed = ledger_oldest_needed(ledger);
    backups->archived_before = needed < now.segment ? needed : now.segment;
    archive_clock_update(&backups->clock, now, needed);
}

/* A halted primary may have a successor already, which uses the repository (N2). */
static bool is_known_not_to_lead(const struct backups *backups)
{
    const struct view *view = backups->view;
    return view_other_leads(view) || view_is_halted(view) || view->pg.state == PG_STOPPING ||
           (view->pg.state == PG_DOWN && is_primary(backups)) ||
           (view->pg.state == PG_UP && view->pg.in_recovery);
}

/* Tells pgvigil-backup whether this member is the primary. While that is uncertain, as after a
 * restart of the sidecar, the role stays, so that a running backup is not stopped. No role is sent
 * before the bootstrap is final: a second initdb would leave a stanza of another cluster. */
void backups_update(struct backups *backups)
{
    const struct view *view = backups->view;
    const struct config_backup *config = &backups->server->config->backup;
    if (!config->enabled) {
        backups->mailbox = mailbox_free(backups->mailbox);
        json_decref(take(backups->report));
        json_decref(take(backups->role));
        backups->unwritten[0] = '\0';
        return;
    }
    if (backups->mailbox == NULL) {
        backups->mailbox = mailbox_new(backups->loop, config->state_dir, on_status_polled, backups);
        make_report(backups);
    }
    if (!view->dcs.loaded || view->dcs.initialize == 0)
        return;
    /* An isolated copy must not use the repository, so send pgvigil-backup no role (E7). */
    if (backups->role == NULL &&
        (backups->server->settings->isolated || !dcs_has_config(&view->dcs)))
        return;
    const struct archive_ledger *ledger =
        archiver_ledger_to_publish(postgres_archiver(backups->pg));
    bool leads = view->pg.state == PG_UP && view_is_primary(view) && view_self_leads(view) &&
                 view->pg.system_id == view->dcs.initialize && !view_is_halted(view);
    bool follows = is_known_not_to_lead(backups);
    if (leads || follows)
        backups->misconfigured = leads ? find_misconfiguration(backups) : NULL;
    /* pgBackRest fails while pg_control has the timeline from before the promotion. */
    bool ready = leads && (view->pg.primary.checkpointed || is_primary(backups));
    if (ready && backups->misconfigured == NULL && ledger != NULL && ledger->tli != 0) {
        update_archive_progress(backups, ledger);
        set_role(backups, true);
    } else if (follows || backups->misconfigured != NULL) {
        set_role(backups, false);
    }
    const struct peer *leader = view_peer(view, view->dcs.leader);
    if (view_leader_is_primary(view) && leader->member.role == MEMBER_ROLE_PRIMARY)
        (void)text_copy(backups->primary_backup, sizeof(backups->primary_backup),
                        leader->member.backup);
}

/* ---- POST /pgvigil/backup ---- */

static void queue_backup_request(struct backups *backups, json_t *body, struct api_pending *pending)
{
    enum backup_type type = backup_type_parse(text_at(body, "type"));
    int64_t since_s = json_int_at_path(body, "since");
    backups->request = json_pack("{s:o,s:s,s:I}", "id", json_sprintf("%" PRId64, clock_wall().ms),
                                 "type", backup_type_name(type != BACKUP_NONE ? type : BACKUP_INCR),
                                 "since", (json_int_t)(since_s > 0 ? since_s : now_s() + 1));
    send_instructions(backups);
    make_report(backups);
    auto_text struct text reply = text_new(LIMIT_LOG_LINE);
    json_write_python(&reply, backups->request);
    api_pending_reply(pending, 202, text_str(&reply));
}

static void on_request(void *arg, const struct api_control_request *request,
                       struct api_pending *pending)
{
    struct backups *backups = arg;
    auto_json json_t *body = json_deep_copy(request->body);
    if (backups->mailbox == NULL)
        api_pending_reply(pending, 404, BACKUP_DISABLED);
    else if (backups->server->settings->isolated)
        api_pending_reply(pending, 412, "no backups are taken while the setting isolated is on");
    else if (backup_blocker(backups) != NULL)
        api_pending_reply(pending, 412, backup_blocker(backups));
    else if (!is_primary(backups))
        api_pending_reply(pending, 503, "this member is not the primary; ask the leader");
    else if (backups->request != NULL)
        api_pending_reply(pending, 409, "another requested backup has not finished");
    else
        queue_backup_request(backups, body, pending);
}

void backups_register_api(struct backups *backups, struct api_control *control)
{
    control->ops[API_BACKUP] = (struct api_op){ on_request, backups };
}

struct backups *backups_new(struct loop *loop, struct postgres *postgres, struct publish *publish,
                            const struct cluster *cluster, const struct view *view)
{
    struct backups *backups = mem_struct(struct backups);
    *backups = (struct backups){ .loop = loop, .pg = postgres, .publish = publish, .view = view };
    backups->cluster = cluster;
    backups->server = postgres_server(postgres);
    return backups;
}

struct backups *backups_free(struct backups *backups)
{
    if (backups == NULL)
        return NULL;
    mailbox_free(backups->mailbox);
    json_decref(backups->role);
    json_decref(backups->request);
    json_decref(backups->report);
    free(backups);
    return NULL;
}
