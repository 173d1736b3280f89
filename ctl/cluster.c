/* Loads the cluster state in the format of GET /cluster, from etcd or from a member's REST API. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/clean.h"
#include "base/mem.h"
#include "cluster/claims_json.h"
#include "cluster/cluster_json.h"
#include "cluster/keys.h"
#include "cluster/rest.h"
#include "cluster/roster_json.h"
#include "cluster/sync_state_json.h"
#include "ctl/ctl.h"
#include "etcd/kv.h"
#include "settings/repair.h"

enum { READ_TIMEOUT_MS = 10000, REQUEST_TIMEOUT_MS = 10000 };

/* ---- from etcd ------------------------------------------------------------------------------- */

struct keys {
    struct ctl *ctl;
    struct ctl_cluster *cluster;
    json_t *members; /* the member keys' values, by member name */
    json_t *witnesses;
    char leader[LIMIT_NAME];
    struct sync_state sync;
    struct lease_holder holder;
    json_t *failover;
    lsn_t optime;
};

static void read_key(struct keys *keys, const char *name, const struct etcd_kv *kv)
{
    static const char member[] = KEY_MEMBERS, witness[] = KEY_WITNESS;
    struct ctl_cluster *cluster = keys->cluster;
    if (strcmp(name, KEY_LEADER) == 0) {
        text_copy(keys->leader, sizeof(keys->leader), kv->value);
        return;
    }
    if (strcmp(name, KEY_INITIALIZE) == 0) {
        cluster->initialized = true;
        text_copy(cluster->initialize, sizeof(cluster->initialize), kv->value);
        return;
    }
    if (strcmp(name, KEY_SYNC) == 0) {
        (void)sync_state_from_json(kv->value, kv->value_len, kv->mod_revision, &keys->sync, NULL);
        return;
    }
    if (strcmp(name, KEY_RELEASE) == 0) {
        (void)lease_holder_from_json(kv->value, kv->value_len, kv->mod_revision, &keys->holder,
                                     NULL);
        return;
    }
    if (strcmp(name, KEY_CONFIG) == 0) {
        (void)settings_parse(kv->value, kv->value_len, &cluster->config, NULL);
        cluster->config_revision = kv->mod_revision;
        return;
    }
    json_t *value = NULL;
    if (json_parse(kv->value, kv->value_len, name, &value, NULL) != ERR_OK)
        return;
    if (text_starts_with(name, member))
        json_object_set(keys->members, name + sizeof(member) - 1, value);
    else if (text_starts_with(name, witness))
        json_object_set(keys->witnesses, name + sizeof(witness) - 1, value);
    else if (strcmp(name, KEY_HISTORY) == 0)
        cluster->history = json_incref(value);
    else if (strcmp(name, KEY_FAILOVER) == 0)
        keys->failover = json_incref(value);
    else if (strcmp(name, KEY_STATUS) == 0)
        keys->optime = (lsn_t)json_int_at(value, "optime");
    json_decref(value);
}

static void on_keys(void *arg, const struct etcd_range_result *result)
{
    struct keys *keys = arg;
    size_t skip = strlen(keys->ctl->prefix);
    for (size_t i = 0; i < result->n_kvs; i++)
        read_key(keys, result->kvs[i].key + skip, &result->kvs[i]);
}

/* Returns true if the last leader has not yet confirmed in etcd that it will stay primary without a
 * lease during the pause (L8). Never true for a standby leader or a leader that runs Patroni. */
static bool is_fencing_suspension_pending(const struct keys *keys)
{
    const struct lease_holder *holder = &keys->holder;
    const char *role = json_string_or_empty(json_object_get(keys->members, keys->leader), "role");
    bool foreign = keys->leader[0] != '\0' && holder->name[0] != '\0' &&
                   strcmp(keys->leader, holder->name) != 0;
    bool standby = strcmp(role, "standby_leader") == 0 ||
                   json_object_size(json_object_get(keys->cluster->config, "standby_cluster")) > 0;
    return holder->exists && !holder->released && !holder->fencing_suspended && !foreign &&
           !standby;
}

static void build_cluster_from_keys(struct keys *keys)
{
    struct ctl_cluster *cluster = keys->cluster;
    const char *mode = json_string_at(cluster->config, "synchronous_mode");
    const struct cluster_facts facts = { .leader = keys->leader,
                                         .sync = &keys->sync,
                                         .optime = keys->optime,
                                         .quorum_mode =
                                             mode != NULL && strcasecmp(mode, "quorum") == 0 };
    const char *name;
    json_t *value;
    json_t *members = json_array(), *witnesses = json_array();
    cluster->all_paused = cluster->none_paused = true;
    json_object_foreach (keys->members, name, value) {
        bool paused = json_true_at(value, "pause");
        cluster->all_paused &= paused;
        cluster->none_paused &= !paused;
        json_array_append_new(members, cluster_member_json(&facts, name, value));
    }
    json_object_foreach (keys->witnesses, name, value) {
        json_array_append_new(witnesses, cluster_witness_json(name, value));
    }
    cluster->cluster = json_object();
    json_object_set_new(cluster->cluster, "members", members);
    cluster->pause = settings_read_pause(cluster->config) == SETTINGS_PAUSE_ON;
    cluster->holder_revision = keys->holder.mod_revision;
    cluster->fencing_suspension_pending = is_fencing_suspension_pending(keys);
    cluster_add_schedule(cluster->cluster, keys->failover);
    json_object_set_new(cluster->cluster, "witness", witnesses);
}

static enum err_code load_from_etcd(struct ctl *ctl, struct ctl_cluster *cluster, struct err *err)
{
    http_set_scope(ctl->http, ctl->scope);
    struct keys keys = {
        .ctl = ctl, .cluster = cluster, .members = json_object(), .witnesses = json_object()
    };
    struct etcd_range range = { .key = ctl->prefix, .prefix = true };
    struct etcd_options options = { .timeout_ms = READ_TIMEOUT_MS, .endpoint = ETCD_ANY };
    struct err failure;
    enum err_code code = ctl_etcd_range(ctl, range, options, on_keys, &keys, &failure);
    if (code == ERR_OK)
        build_cluster_from_keys(&keys);
    json_decref(keys.members);
    json_decref(keys.witnesses);
    json_decref(keys.failover);
    if (code == ERR_OK)
        return ERR_OK;
    bool silent = code == ERR_UNREACHABLE || code == ERR_TIMEOUT;
    return err_set(
        err, code, "cannot read the cluster from etcd: %s%s", failure.text,
        silent
            ? " (etcd may have no quorum; run pgvigilctl doctor. pgvigilctl -d http://NODE:8008 list shows the last known state; use recover-quorum only after permanent loss)"
            : "");
}

/* ---- from a member --------------------------------------------------------------------------- */

static enum err_code get_json(struct ctl *ctl, const char *path, json_t **ret_json, struct err *err)
{
    auto_answer struct ctl_answer answer =
        ctl_rest_request(ctl, "GET", ctl->args.rest, path, NULL, READ_TIMEOUT_MS);
    if (answer.code != ERR_OK)
        return err_set(err, answer.code, "%s: %s", answer.url, answer.error);
    if (answer.status != 200)
        return err_set(err,
                       answer.status == 401 || answer.status == 403 ? ERR_REFUSED : ERR_NOT_FOUND,
                       "%s: status %d", answer.url, answer.status);
    return json_parse(answer.body, strlen(answer.body), answer.url, ret_json, err);
}

static enum err_code load_from_rest(struct ctl *ctl, struct ctl_cluster *cluster, struct err *err)
{
    auto_json json_t *status = NULL;
    enum err_code code = get_json(ctl, REST_CLUSTER, &cluster->cluster, err);
    if (code != ERR_OK)
        return code;
    cluster->config_denied = get_json(ctl, REST_CONFIG, &cluster->config, NULL) == ERR_REFUSED;
    (void)get_json(ctl, REST_HISTORY, &cluster->history, NULL);
    if (get_json(ctl, REST_PATRONI, &status, NULL) == ERR_OK) {
        const char *id = json_string_or_empty(status, "database_system_identifier");
        cluster->initialized = id[0] != '\0';
        text_copy(cluster->initialize, sizeof(cluster->initialize), id);
    }
    cluster->pause = json_true_at(cluster->cluster, "pause");
    cluster->all_paused = cluster->pause;
    cluster->none_paused = !cluster->pause;
    http_set_scope(ctl->http, json_string_at(cluster->cluster, "scope"));
    if (ctl->scope == NULL)
        ctl->scope = mem_strdup(json_string_or_empty(cluster->cluster, "scope"));
    return ERR_OK;
}

const char *ctl_member_url(const json_t *member)
{
    return json_string_or_empty(member, "api_url");
}

bool ctl_report_if_pause_holds_leader(struct ctl *ctl, const struct ctl_cluster *cluster)
{
    enum { STATUS_MS = 3000 };
    if (!cluster->pause || cluster->leader == NULL)
        return false;
    auto_json json_t *status =
        ctl_get_json(ctl, ctl_member_url(ctl_cluster_leader(cluster)), REST_PATRONI, STATUS_MS);
    if (!text_equal(json_text_at_path(status, "pgvigil.rule"), "pause"))
        return false;
    ctl_fail("the leader %s reports: %s", cluster->leader,
             json_text_at_path(status, "pgvigil.reason"));
    return true;
}

bool ctl_member_is_up(const json_t *member)
{
    const char *state = json_string_or_empty(member, "state");
    return strcmp(state, "running") == 0 || strcmp(state, "streaming") == 0 ||
           strcmp(state, "in archive recovery") == 0;
}

bool ctl_member_leads(const json_t *member)
{
    const char *role = json_string_or_empty(member, "role");
    return strcmp(role, "leader") == 0 || strcmp(role, "standby_leader") == 0;
}

enum err_code ctl_cluster_load(struct ctl *ctl, struct ctl_cluster *ret_cluster, struct err *err)
{
    struct ctl_cluster cluster = { 0 };
    enum err_code code =
        ctl->etcd != NULL ? load_from_etcd(ctl, &cluster, err) : load_from_rest(ctl, &cluster, err);
    if (code != ERR_OK) {
        ctl_cluster_done(&cluster);
        return code;
    }
    cluster_sort_members(json_object_get(cluster.cluster, "members"));
    size_t i;
    json_t *member;
    json_array_foreach (json_object_get(cluster.cluster, "members"), i, member) {
        if (ctl_member_leads(member))
            cluster.leader = json_string_or_empty(member, "name");
    }
    *ret_cluster = cluster;
    return ERR_OK;
}

bool ctl_cluster_load_or_report(struct ctl *ctl, struct ctl_cluster *ret_cluster)
{
    struct err err;
    bool loaded = ctl_cluster_load(ctl, ret_cluster, &err) == ERR_OK;
    if (!loaded)
        ctl_fail("%s", err.text);
    return loaded;
}

void ctl_cluster_done(struct ctl_cluster *cluster)
{
    json_decref(cluster->cluster);
    json_decref(cluster->config);
    json_decref(cluster->history);
    *cluster = (struct ctl_cluster){ 0 };
}

json_t *ctl_cluster_member(const struct ctl_cluster *cluster, const char *name)
{
    return roster_find(json_object_get(cluster->cluster, "members"), name);
}

json_t *ctl_cluster_leader(const struct ctl_cluster *cluster)
{
    return cluster->leader != NULL ? ctl_cluster_member(cluster, cluster->leader) : NULL;
}

static bool request_member(struct ctl *ctl, const json_t *member, const char *method,
                           const char *path, const json_t *body, struct text *reply)
{
    auto_answer struct ctl_answer answer =
        ctl_member_request(ctl, method, member, path, body, REQUEST_TIMEOUT_MS);
    bool good = answer.code == ERR_OK && answer.status == 200;
    text_clear(reply);
    if (good)
        text_add(reply, answer.body);
    else if (answer.code != ERR_OK)
        text_addf(reply, "%s: %s", answer.url, answer.error);
    else
        text_addf(reply, "status code=%d, (%s)", answer.status, answer.body);
    return good;
}

bool ctl_request_any_member(struct ctl *ctl, const struct ctl_cluster *cluster, const char *method,
                            const char *path, const json_t *body, struct text *reply)
{
    const json_t *leader = ctl_cluster_leader(cluster);
    text_add(reply, "the cluster has no registered members");
    if (leader != NULL && request_member(ctl, leader, method, path, body, reply))
        return true;
    size_t i;
    json_t *member;
    json_array_foreach (json_object_get(cluster->cluster, "members"), i, member) {
        if (member != leader && request_member(ctl, member, method, path, body, reply))
            return true;
    }
    return false;
}
