/* DELETE /pgvigil/members/<name>, used for scale-in. The leader deletes the member key, the data ID
 * and the replication slot of a permanently removed member. A member whose key still has a lease is
 * refused, because it was running less than ttl ago. */
#include <string.h>

#include "base/clean.h"
#include "base/log.h"
#include "cluster/keys.h"
#include "control_dcs_internal.h"
#include "etcd/kv.h"

/* If the member must not be removed, ends the operation with a refusal and returns false. */
static bool check_member_removable(struct dcs_op *op, const struct cluster_key *key)
{
    const struct api_state *state = op->dcs->spec.state(op->dcs->spec.arg);
    const struct sync_state *sync = &state->view->dcs.sync;
    if (strcmp(op->candidate, state->name) == 0)
        dcs_op_endf(op, 409, "%s is the leader: switch over and stop it first", op->candidate);
    else if (key->lease != 0)
        dcs_op_endf(
            op, 409,
            "%s is still registered; stop it and retry when its member key has expired (ttl)",
            op->candidate);
    else if (sync_mode_is_active(sync) && names_has(&sync->standbys, op->candidate))
        dcs_op_endf(
            op, 409,
            "%s is listed in /sync and may hold the only copy of some commits; retry when it is no longer a synchronous standby",
            op->candidate);
    else
        return true;
    return false;
}

/* Returns the name of the member's key under `folder`; the caller frees it. */
static char *key_of_member(const struct dcs_op *op, const char *folder)
{
    struct text text = text_new(LIMIT_PATH);
    text_addf(&text, "%s%s", folder, op->candidate);
    return text_take(&text);
}

/* The message of voter-not-configured begins with that voter's name. */
static bool has_vote(const struct dcs_op *op)
{
    const struct config_managed_etcd *managed = &op->dcs->spec.config->managed;
    const struct api_state *state = op->dcs->spec.state(op->dcs->spec.arg);
    auto_text struct text name = text_newf(LIMIT_PATH, "%s ", op->candidate);
    for (size_t i = 0; i < managed->n; i++)
        if (text_equal(managed->members[i].name, op->candidate))
            return true;
    return text_starts_with(state->alarms.message[ALARM_VOTER_NOT_CONFIGURED], text_str(&name));
}

static void finish_removal(struct dcs_op *op, bool had_keys)
{
    struct control_dcs *control = op->dcs;
    bool had_slot = control->spec.drop_slot != NULL &&
                    control->spec.drop_slot(control->spec.arg, op->candidate);
    if (!had_keys && !had_slot) {
        dcs_op_endf(op, 404, "no member or replication slot found for %s", op->candidate);
        return;
    }
    log_info("rest: administrator removed member %s; %s", op->candidate,
             had_slot ? "dropping its replication slot" : "it had no replication slot");
    control_dcs_notify_changed(control);
    dcs_op_endf(op, 200, "%s is removed%s", op->candidate,
                has_vote(op) ? " as a data member, but keeps its vote in etcd until "
                               "\"pgvigilctl remove-member\" ends it"
                             : "");
}

static void on_deleted(void *arg, const struct etcd_txn_result *result)
{
    struct dcs_op *op = arg;
    if (result->outcome.code != ERR_OK) {
        dcs_op_endf(op, 503, "cannot remove the keys of %s: %s", op->candidate,
                    result->outcome.error);
    } else if (!result->succeeded) {
        dcs_op_endf(op, 409, "%s was not removed: it has rejoined or the leader has changed",
                    op->candidate);
    } else {
        auto_free char *key = key_of_member(op, KEY_MEMBERS);
        auto_free char *data = key_of_member(op, KEY_DATA);
        cluster_cache_absence(op->dcs->spec.cluster, key, result->outcome.header.revision);
        cluster_cache_absence(op->dcs->spec.cluster, data, result->outcome.header.revision);
        finish_removal(op, true);
    }
}

void control_member_remove(void *arg, const struct api_control_request *request,
                           struct api_pending *pending)
{
    struct dcs_op *op = dcs_op_new(arg, request, pending);
    struct cluster *cluster = op->dcs->spec.cluster;
    struct cluster_key key = { .name = "" };
    struct cluster_key leader = { .name = "" };
    auto_free char *name = key_of_member(op, KEY_MEMBERS);
    auto_free char *data_name = key_of_member(op, KEY_DATA);
    bool exists = cluster_get(cluster, name, &key);
    if (!check_member_removable(op, &key))
        return;
    if (!exists && cluster_value(cluster, data_name) == NULL) {
        finish_removal(op, false);
        return;
    }
    (void)cluster_get(cluster, KEY_LEADER, &leader);
    auto_free char *member = cluster_full_key(cluster, name);
    auto_free char *data = cluster_full_key(cluster, data_name);
    auto_free char *leading = cluster_full_key(cluster, KEY_LEADER);
    struct etcd_txn *txn = etcd_txn_new();
    etcd_txn_compare(txn, member, ETCD_MOD_REVISION, ETCD_EQUAL, exists ? key.mod_revision : 0);
    etcd_txn_compare(txn, leading, ETCD_CREATE_REVISION, ETCD_EQUAL, leader.create_revision);
    etcd_txn_delete(txn, ETCD_THEN, &(struct etcd_delete){ .key = member });
    etcd_txn_delete(txn, ETCD_THEN, &(struct etcd_delete){ .key = data });
    op->call = etcd_txn_send(op->dcs->spec.etcd, txn, DCS_OP_OPTIONS, on_deleted, op);
    etcd_txn_free(txn);
}
