/* POST /pgvigil/dismiss ends one wait of a standby cluster, and leaves the others in force. It is
 * stored in etcd, so it survives a change of the leader, and applies however the promotion was asked for. */
#include <stdio.h>

#include "base/clean.h"
#include "base/log.h"
#include "cluster/branches_json.h"
#include "cluster/keys.h"
#include "control_dcs_internal.h"
#include "sidecar/core/remote/conflict.h"
#include "json/json.h"

static void on_written(struct dcs_op *op, const struct etcd_outcome *outcome, bool applied)
{
    if (outcome->code != ERR_OK) {
        dcs_op_endf(op, 503, "could not write to etcd: %s; repeat the request", outcome->error);
    } else if (!applied) {
        dcs_op_end(op, 409, "the cluster has changed meanwhile; repeat the request");
    } else {
        auto_text struct text text =
            text_newf(LIMIT_LOG_LINE, "%s %s is %sdismissed",
                      text_equal(op->write_name, KEY_REMOTE) ? "member" : "timeline", op->candidate,
                      json_true_at(op->body, "undo") ? "no longer " : "");
        log_warn("rest: %s, on an administrator's request", text_str(&text));
        dcs_op_end(op, 200, text_str(&text));
    }
}

static bool is_dismissed(const struct branch_marks *branches, uint32_t tli)
{
    struct branch_marks without = *branches;
    return branch_marks_undo(&without, tli);
}

static void dismiss_timeline(struct dcs_op *op, const struct view *view, uint32_t tli, bool undo)
{
    struct branch_marks branches = view->dcs.branches;
    const struct branch_mark branch = conflict_branch_to_dismiss(view, tli);
    struct cluster_key key = { .mod_revision = 0 };
    auto_text struct text value = text_new(LIMIT_FILE);
    if (undo && !branch_marks_undo(&branches, tli)) {
        dcs_op_endf(op, 409, "timeline %u is not dismissed", tli);
        return;
    }
    if (!undo && branch.tli == 0 && !is_dismissed(&branches, tli)) {
        dcs_op_endf(
            op, 409,
            "timeline %u is in no conflict; \"pgvigilctl doctor\" shows the alarm timeline-conflict if there is one",
            tli);
        return;
    }
    if (!undo && branch.tli != 0)
        branch_marks_put(&branches, branch);
    (void)snprintf(op->candidate, sizeof(op->candidate), "%u", tli);
    branch_marks_write(&value, &branches);
    (void)cluster_get(op->dcs->spec.cluster, KEY_BRANCHES, &key);
    dcs_op_write(op, KEY_BRANCHES, text_str(&value), key.mod_revision, on_written);
}

static void dismiss_member(struct dcs_op *op, const struct view *view, const char *name, bool undo)
{
    struct cluster_key key;
    struct names dismissed = view->dcs.dismissed;
    if (!view->policy.promoting || !cluster_get(op->dcs->spec.cluster, KEY_REMOTE, &key)) {
        dcs_op_end(op, 409, "no promotion is waiting; request it first");
        return;
    }
    if (view_peer(view, name) == NULL && !names_has(&view->memory.promotion.later_members, name)) {
        dcs_op_endf(op, 404, "%s is not one of the other members", name);
        return;
    }
    names_remove(&dismissed, name);
    if (!undo)
        names_add(&dismissed, name);
    auto_json json_t *copy = json_parse_or_null(key.value, key.len);
    json_t *list = json_array();
    for (size_t i = 0; i < dismissed.n; i++)
        json_array_append_new(list, json_string(dismissed.name[i]));
    json_object_set_new(copy, REMOTE_DISMISSED, list);
    auto_text struct text value = json_to_text(copy, LIMIT_HTTP_BODY);
    copy_member_name(op->candidate, name);
    dcs_op_write(op, KEY_REMOTE, text_str(&value), key.mod_revision, on_written);
}

void control_dismiss(void *arg, const struct api_control_request *request,
                     struct api_pending *pending)
{
    struct dcs_op *op = dcs_op_new(arg, request, pending);
    const struct view *view = dcs_op_view(op);
    const char *member = json_string_at(request->body, "member");
    bool undo = json_true_at(request->body, "undo");
    if (!view->policy.standby_cluster)
        dcs_op_end(op, 409, "this is not a standby cluster");
    else if (member != NULL)
        dismiss_member(op, view, member, undo);
    else
        dismiss_timeline(op, view, (uint32_t)json_int_at(request->body, "timeline"), undo);
}
