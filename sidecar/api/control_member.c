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
static bool may_remove(struct store_op *op, const struct cluster_key *key)
{
    const struct api_state *state = op->store->spec.state(op->store->spec.state_arg);
    const struct sync_state *sync = &state->view->store.sync;
    if (strcmp(op->candidate, state->name) == 0)
        store_op_endf(op, 409, "%s is the leader: switch over and stop it first", op->candidate);
    else if (key->lease != 0)
        store_op_endf(
            op, 409,
            "%s is still registered; stop it and retry when its member key has expired (ttl)",
            op->candidate);
    else if (sync_in_force(sync) && names_has(&sync->standbys, op->candidate))
        store_op_endf(
            op, 409,
            "%s is listed in /sync and may hold the only copy of some commits; retry when it is no longer a synchronous standby",
            op->candidate);
    else
        return true;
    return false;
}

static char *data_key(const struct store_op *op)
{
    struct text text = text_new(LIMIT_PATH);
    text_addf(&text, KEY_DATA "%s", op->candidate);
    return text_take(&text);
}

static void finish_removal(struct store_op *op, bool had_keys)
{
    struct control_store *control = op->store;
    bool had_slot = control->spec.drop_slot != NULL &&
                    control->spec.drop_slot(control->spec.arg, op->candidate);
    if (!had_keys && !had_slot) {
        store_op_endf(op, 404, "no member or replication slot found for %s", op->candidate);
        return;
    }
    log_info("rest: administrator removed member %s; %s", op->candidate,
             had_slot ? "dropping its replication slot" : "it had no replication slot");
    store_changed(control);
    store_op_endf(op, 200, "%s is removed", op->candidate);
}

static void on_deleted(void *arg, const struct etcd_txn_result *result)
{
    struct store_op *op = arg;
    if (result->outcome.code != ERR_OK) {
        store_op_endf(op, 503, "cannot remove the keys of %s: %s", op->candidate,
                      result->outcome.error);
    } else if (!result->succeeded) {
        store_op_endf(op, 409, "%s was not removed: it has rejoined or the leader has changed",
                      op->candidate);
    } else {
        auto_free char *key = store_op_member_key(op);
        auto_free char *data = data_key(op);
        cluster_saw_none(op->store->spec.cluster, key, result->outcome.header.revision);
        cluster_saw_none(op->store->spec.cluster, data, result->outcome.header.revision);
        finish_removal(op, true);
    }
}

void control_member_remove(void *arg, const struct api_order *request, struct api_pending *pending)
{
    struct store_op *op = store_op_new(arg, request, pending);
    struct cluster *cluster = op->store->spec.cluster;
    struct cluster_key key = { .name = "" };
    struct cluster_key leader = { .name = "" };
    auto_free char *name = store_op_member_key(op);
    auto_free char *data_name = data_key(op);
    bool exists = cluster_get(cluster, name, &key);
    if (!may_remove(op, &key))
        return;
    if (!exists && cluster_value(cluster, data_name) == NULL) {
        finish_removal(op, false);
        return;
    }
    (void)cluster_get(cluster, KEY_LEADER, &leader);
    auto_free char *member = store_op_key(op, name);
    auto_free char *data = store_op_key(op, data_name);
    auto_free char *leading = store_op_key(op, KEY_LEADER);
    struct etcd_txn *txn = etcd_txn_new();
    etcd_txn_compare(txn, member, ETCD_MOD_REVISION, ETCD_EQUAL, exists ? key.mod_revision : 0);
    etcd_txn_compare(txn, leading, ETCD_CREATE_REVISION, ETCD_EQUAL, leader.create_revision);
    etcd_txn_delete(txn, ETCD_THEN, &(struct etcd_delete){ .key = member });
    etcd_txn_delete(txn, ETCD_THEN, &(struct etcd_delete){ .key = data });
    struct etcd_how how = { .timeout_ms = WRITE_TIMEOUT_MS, .endpoint = ETCD_ANY };
    op->call = etcd_txn_send(op->store->spec.etcd, txn, how, on_deleted, op);
    etcd_txn_free(txn);
}
