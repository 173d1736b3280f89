/* GET /cluster in Patroni's format, built from the member keys in etcd. */

#include "cluster/cluster_json.h"
#include "sidecar/api/routes.h"
#include "json/json.h"

static json_t *parse_key(const struct api_key *key)
{
    json_t *value = json_loads(key->json, JSON_DECODE_ANY, NULL);
    if (json_is_object(value))
        return value;
    json_decref(value);
    return json_object();
}

static json_t *members_list(const struct api_state *state)
{
    const struct dcs_view *dcs = state->view != NULL ? &state->view->dcs : NULL;
    const struct cluster_facts facts = {
        .leader = dcs != NULL && dcs->leader_exists ? dcs->leader : "",
        .sync = dcs != NULL ? &dcs->sync : NULL,
        .optime = state->dcs.optime,
        .quorum_mode = dcs != NULL && state->view->policy.sync_quorum,
    };
    json_t *list = json_array();
    for (size_t i = 0; i < state->dcs.n_members; i++) {
        const struct api_key *key = &state->dcs.members[i];
        auto_json json_t *member = parse_key(key);
        json_array_append_new(list, cluster_member_json(&facts, key->name, member));
    }
    cluster_sort_members(list);
    return list;
}

/* Lists the witnesses separately, because they have no key under members/. */
static void add_witnesses(json_t *body, const struct api_state *state)
{
    json_t *list = json_array();
    for (size_t i = 0; i < state->dcs.n_witnesses; i++) {
        auto_json json_t *value = parse_key(&state->dcs.witnesses[i]);
        json_array_append_new(list, cluster_witness_json(state->dcs.witnesses[i].name, value));
    }
    json_object_set_new(body, "witness", list);
}

struct reply api_cluster(const struct api_state *state, const struct request *request)
{
    auto_json json_t *body = json_object();
    json_object_set_new(body, "members", members_list(state));
    if (api_paused(state))
        json_object_set_new(body, "pause", json_true());
    auto_json json_t *failover = json_loads(state->dcs.failover, JSON_DECODE_ANY, NULL);
    if (failover != NULL)
        cluster_add_schedule(body, failover);
    json_object_set_new(body, "scope", json_string(state->scope));
    add_witnesses(body, state);
    json_t *ours = status_pgvigil_json(state, request->now);
    json_object_set_new(ours, "member", json_string(state->name));
    json_object_set_new(body, "pgvigil", ours);
    return reply_json(200, body);
}
