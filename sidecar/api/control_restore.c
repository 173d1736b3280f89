/* POST /pgvigil/restore: requests, checks, cancels, undoes or finishes a restore in place. */
#include "base/clean.h"
#include "base/log.h"
#include "cluster/keys.h"
#include "cluster/upgrade_json.h"
#include "sidecar/api/control_dcs_internal.h"
#include "sidecar/core/upgrade/obstacles.h"
#include "json/json.h"

static enum err_code read_target(const json_t *body, struct restore_request *restore,
                                 struct err *err)
{
    static const char *const kinds[] = { "time", "lsn", "name" };
    int given = json_true_at(body, "latest");
    bool fits = text_copy(restore->backup, LIMIT_NAME, json_string_or_empty(body, "backup"));
    (void)text_copy(restore->kind, RESTORE_KIND_MAX, "latest");
    for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++) {
        const char *value = json_string_at(body, kinds[i]);
        if (value == NULL)
            continue;
        given++;
        fits &= value[0] != '\0' && text_copy(restore->target, LIMIT_NAME, value);
        (void)text_copy(restore->kind, RESTORE_KIND_MAX, kinds[i]);
    }
    if (json_true_at(body, "undo")) {
        (void)text_copy(restore->kind, RESTORE_KIND_MAX, "undo");
        bool qualified =
            given > 0 || restore->backup[0] != '\0' || restore->timeline != 0 || restore->exclusive;
        return qualified ? err_set(err, ERR_INVALID, "undo takes no target") : ERR_OK;
    }
    if (given == 0 && restore->backup[0] != '\0')
        (void)text_copy(restore->kind, RESTORE_KIND_MAX, "backup");
    else if (given != 1)
        return err_set(err, ERR_INVALID,
                       "set exactly one target: latest, time, lsn, name, undo, or only backup");
    return fits ? ERR_OK
                : err_set(err, ERR_INVALID, "a target or a backup's label has 1 to 63 bytes");
}

static enum err_code read_request(json_t *body, struct upgrade *request, struct err *err)
{
    json_error_t error;
    if (json_unpack_ex(body, &error, JSON_STRICT | JSON_VALIDATE_ONLY,
                       "{s?b,s?s,s?s,s?s,s?b,s?I,s?s,s?[*],s?s,s?b,s?b}", "latest", "time", "lsn",
                       "name", "exclusive", "timeline", "backup", "accept", "id", "check",
                       "undo") != 0)
        return err_set(
            err, ERR_INVALID,
            "%s; the keys are latest, time, lsn, name, exclusive, timeline, backup, undo, accept, id and check, or else only cancel or finish",
            error.text);
    json_int_t timeline = json_int_at(body, "timeline");
    if (json_object_get(body, "timeline") != NULL && (timeline < 1 || timeline > UINT32_MAX))
        return err_set(err, ERR_INVALID, "timeline must be a number from 1");
    *request = (struct upgrade){ .phase = UPGRADE_PREPARING,
                                 .reason = "stopping the database",
                                 .restore = { .timeline = (uint32_t)timeline,
                                              .exclusive = json_true_at(body, "exclusive") } };
    enum err_code code = read_target(body, &request->restore, err);
    /* A standby has only the data of a try, of which the leader keeps a copy. */
    request->accepts_space = restore_is_undo(&request->restore);
    return code == ERR_OK ? control_upgrade_complete(request, json_string_at(body, "id"),
                                                     json_object_get(body, "accept"), err)
                          : code;
}

static void on_record_changed(struct dcs_op *op, const struct etcd_outcome *outcome, bool applied)
{
    bool cancels = json_true_at(op->body, "cancel");
    if (!applied) {
        dcs_op_endf(op, 503, "could not change the record: %s; repeat the request",
                    outcome->code == ERR_OK ? "the restore has advanced" : outcome->error);
        return;
    }
    log_info("rest: administrator %s the restore", cancels ? "canceled" : "finished");
    dcs_op_end(
        op, 200,
        cancels
            ? "the restore is canceled, and the cluster keeps its data"
            : "the restore is finished, and the data kept for an undo is being deleted. Backups expire again. Any directories <data_dir>.old-* stay until you delete them");
}

static void change_record(struct dcs_op *op, const struct upgrade *record)
{
    auto_text struct text value = text_new(LIMIT_FILE);
    upgrade_write(&value, record);
    dcs_op_write(op, KEY_UPGRADE, text_str(&value), record->mod_revision, on_record_changed);
}

/* The commit compares the record too, so exactly one of the two succeeds (U2). */
static void cancel_restore(struct dcs_op *op)
{
    struct upgrade record = dcs_op_view(op)->dcs.upgrade;
    if (!upgrade_is_restore(&record) || !upgrade_is_pending(&record)) {
        dcs_op_end(
            op, 409,
            "no restore is waiting for its commit; one that is committed is undone by \"pgvigilctl restore --undo\". See \"pgvigilctl operations\"");
        return;
    }
    record.phase = UPGRADE_FAILED;
    record.restore.canceled = true;
    (void)text_copy(record.reason, LIMIT_REASON, "an administrator canceled the restore");
    change_record(op, &record);
}

static bool has_running_primary(const struct view *view)
{
    return view_self_leads(view) ? view->pg.state == PG_UP : view_leader_is_primary(view);
}

static void finish_restore(struct dcs_op *op)
{
    struct upgrade record = dcs_op_view(op)->dcs.upgrade;
    const char *moved_back = restore_find_moved_back(dcs_op_view(op));
    if (upgrade_is_active(&record)) {
        dcs_op_end(
            op, 409,
            "a restore or an upgrade is under way; see \"pgvigilctl operations\". If it waits for a member that cannot be cloned, reinitialize that member or shut it down");
    } else if (!restore_is_unfinished(&record)) {
        dcs_op_end(op, 200, "no restore is left to finish");
    } else if (moved_back != NULL) {
        dcs_op_endf(
            op, 409,
            "a kept directory was moved back on %s, but the cluster does not run it. Return it to <data_dir>.abandoned, then run \"pgvigilctl restore --undo\" to use it, or finish to delete it",
            moved_back);
    } else if (!has_running_primary(dcs_op_view(op))) {
        dcs_op_end(
            op, 409,
            "no leader is running, so a kept directory may be the only usable copy; run \"pgvigilctl doctor\", and finish when the database serves");
    } else {
        record.restored.finished = record.restored.id;
        change_record(op, &record);
    }
}

/* The archive must be able to stand in for the kept directory (T3). */
static bool gap_prevents_undo(const struct dcs_op *op)
{
    const struct api_state *state = op->dcs->spec.state(op->dcs->spec.arg);
    const struct restore_request *restore = &op->request.restore;
    return alarm_active(&state->alarms, ALARM_ARCHIVE_GAP) && !restore->accepts_unarchived &&
           !restore->accepts_predecessor && !restore_is_undo(restore);
}

static bool is_repeated(const struct dcs_op *op)
{
    return text_equal(op->request.id, dcs_op_view(op)->dcs.upgrade.id);
}

void control_restore(void *arg, const struct api_control_request *control,
                     struct api_pending *pending)
{
    struct dcs_op *op = dcs_op_new(arg, control, pending);
    const struct view *view = dcs_op_view(op);
    auto_text struct text question = text_new(LIMIT_FILE);
    struct err err = { .code = ERR_OK };
    char why[LIMIT_REASON];
    if (json_object_size(op->body) == 1 && json_true_at(op->body, "cancel")) {
        cancel_restore(op);
    } else if (json_object_size(op->body) == 1 && json_true_at(op->body, "finish")) {
        finish_restore(op);
    } else if (read_request(op->body, &op->request, &err) != ERR_OK) {
        dcs_op_end(op, 400, err.text);
    } else if (view->dcs.leader_exists && !view_self_leads(view)) {
        dcs_op_end(op, 503, "this member is not the leader; send the request to the leader");
    } else if (!is_repeated(op) && restore_is_undo(&op->request.restore) &&
               !restore_may_undo_here(view, why)) {
        dcs_op_end(op, 409, why);
    } else if (!is_repeated(op) && gap_prevents_undo(op)) {
        dcs_op_end(
            op, 409,
            "the archive has a gap, so only one volume would have the present data; act on the alarm archive-gap, or accept \"unarchived\"");
    } else {
        op->request.restore.leaderless = !view->dcs.leader_exists;
        (void)text_copy(op->request.leader, LIMIT_NAME, view->self);
        upgrade_write(&question, &op->request);
        control_upgrade_submit(op, text_str(&question));
    }
}
