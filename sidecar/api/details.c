#include "sidecar/api/details.h"

#include <string.h>

#include "cluster/cluster_json.h"
#include "cluster/drift_json.h"
#include "cluster/rest.h"
#include "cluster/roster_json.h"
#include "sidecar/api/routes.h"
#include "sidecar/core/health/lasting_drift.h"
#include "sidecar/core/view/cluster_kind.h"
#include "json/json.h"

enum { POSTGRES_PORT = 5432 };

static void merge_roster_entry(json_t *roster, json_t *entry)
{
    roster_merge(roster, entry);
    json_decref(entry);
}

static void merge_member_keys(json_t *roster, const struct api_key *keys, size_t n, bool witness)
{
    for (size_t i = 0; i < n; i++) {
        auto_json json_t *value = json_loads(keys[i].json, JSON_DECODE_ANY, NULL);
        roster_merge_key(roster, keys[i].name, value, witness);
    }
}

static json_t *own_roster_entry(const struct api_state *state, const struct config *config)
{
    char host[LIMIT_URL];
    int port;
    json_t *entry = json_pack("{s:s}", "name", state->name);
    const char *rest = config->restapi.connect_address, *pg = config->postgresql.connect_address;
    if (rest != NULL)
        json_object_set_new(entry, "api_url",
                            json_sprintf("%s://%s" REST_PATRONI, config_rest_scheme(config), rest));
    if (state->witness) {
        json_object_set_new(entry, "witness", json_true());
    } else if (pg != NULL && config_split_address(pg, POSTGRES_PORT, host, &port)) {
        json_object_set_new(entry, "host", json_string(host));
        json_object_set_new(entry, "port", json_integer(port));
    }
    return entry;
}

json_t *details_roster(const struct api_state *state, const struct config *config)
{
    json_t *roster = json_array();
    merge_roster_entry(roster, own_roster_entry(state, config));
    merge_member_keys(roster, state->dcs.members, state->dcs.n_members, false);
    merge_member_keys(roster, state->dcs.witnesses, state->dcs.n_witnesses, true);
    for (size_t i = 0; i < config->managed.n; i++) {
        const struct config_member *member = &config->managed.members[i];
        bool own = text_equal(member->name, config->managed.name);
        merge_roster_entry(roster,
                           json_pack("{s:s,s:s*,s:s*}", "name", own ? state->name : member->name,
                                     "api_url", member->api_url, "etcd_url", member->client_url));
    }
    for (size_t i = 0; state->view != NULL && i < state->view->dcs.n_peers; i++)
        merge_roster_entry(roster,
                           json_pack("{s:s}", "name", state->view->dcs.peers[i].member.name));
    cluster_sort_members(roster);
    return roster;
}

static json_int_t bytes_behind(lsn_t end, lsn_t position)
{
    return end > position ? (json_int_t)(end - position) : 0;
}

static json_t *replication_json(const struct view *view)
{
    json_t *list = json_array();
    for (size_t i = 0; i < view->pg.n_walsenders; i++) {
        const struct walsender *sender = &view->pg.walsenders[i];
        bool sync = sender->sync && names_has(&view->dcs.sync.standbys, sender->name);
        json_t *row = json_pack("{s:s,s:b,s:b}", "name", sender->name, "streaming",
                                sender->streaming, "sync", sync);
        if (sender->flush != LSN_NONE && sender->replay != LSN_NONE) {
            json_object_set_new(row, "flush_lag",
                                json_integer(bytes_behind(view->pg.position, sender->flush)));
            json_object_set_new(row, "replay_lag",
                                json_integer(bytes_behind(view->pg.position, sender->replay)));
        }
        json_array_append_new(list, row);
    }
    return list;
}

static void add_volume(json_t *volumes, const char *name, struct volume volume)
{
    if (volume.size != 0)
        json_object_set_new(volumes, name,
                            json_pack("{s:I,s:I}", "size", (json_int_t)volume.size, "free",
                                      (json_int_t)volume.free));
}

/* The backup status without the parts that need authentication. */
static json_t *backup_summary(const struct api_state *state)
{
    json_t *summary = json_copy(state->backup);
    json_object_del(summary, "backups");
    json_object_del(summary, "request");
    json_object_del(summary, "queued");
    return summary;
}

static void add_storage_details(json_t *details, const struct details_input *input)
{
    const struct storage_usage *usage = &input->state->storage;
    json_t *volumes = json_object(), *slots = json_array();
    add_volume(volumes, "data", usage->data);
    add_volume(volumes, "wal", usage->wal);
    add_volume(volumes, "etcd", usage->etcd);
    for (size_t i = 0; i < usage->n_slots; i++)
        json_array_append_new(slots, json_pack("{s:s,s:I}", "name", usage->slots[i].name,
                                               "retained", (json_int_t)usage->slots[i].retained));
    if (usage->measured_at.ms != 0)
        json_object_set_new(details, "storage_age_seconds",
                            json_integer(mono_diff(input->now, usage->measured_at) / 1000));
    json_object_set_new(details, "volumes", volumes);
    json_object_set_new(details, "slots", slots);
    json_object_set_new(details, "old_data_directories", json_integer(usage->set_aside));
    json_object_set_new(details, "archive_pending",
                        json_integer((json_int_t)usage->archive_pending));
    json_object_set_new(details, "archive_lag_seconds",
                        json_integer((json_int_t)usage->archive_lag_s));
    if (input->state->backup != NULL)
        json_object_set_new(details, "backup", backup_summary(input->state));
}

static json_t *timeline_skip_json(const struct api_timeline_skip *skip)
{
    return json_pack("{s:s,s:I,s:I,s:s}", "id", skip->id, "from", (json_int_t)skip->from, "to",
                     (json_int_t)skip->to, skip->streamed ? "client" : "slot", skip->name);
}

/* Adds the details that are known only after the cluster's keys have been read from etcd. */
static json_t *pooler_risks_json(const struct pooler_roster *poolers)
{
    json_t *risks = json_object();
    for (size_t i = 0; poolers != NULL && i < poolers->n; i++) {
        const struct pooler_entry *pooler = &poolers->entries[i];
        if (pooler->risks.auth_query)
            json_object_set_new(risks, "auth_query", json_string(pooler->name));
    }
    return risks;
}

static void add_cluster_details(json_t *details, const struct details_input *input)
{
    const struct view *view = input->state->view;
    const struct policy *policy = &view->policy;
    bool sync_on = policy->sync_on && cluster_kind(view)->leader_is_primary;
    if (view->dcs.leader_exists)
        json_object_set_new(details, "leader", json_string(view->dcs.leader));
    json_object_set_new(details, "archiving", json_boolean(input->archiving));
    json_object_set_new(
        details, "settings",
        json_pack("{s:I,s:b,s:b,s:i,s:I,s:b}", "ttl", (json_int_t)policy->ttl_ms / 1000,
                  "synchronous_mode", sync_on, "synchronous_mode_strict", policy->sync_strict,
                  "synchronous_node_count", policy->sync_count, "maximum_lag_on_failover",
                  (json_int_t)policy->max_lag_on_failover, "failsafe_mode", policy->failsafe));
    if (!input->state->witness)
        json_object_set_new(details, "use_pg_rewind", json_boolean(policy->use_rewind));
    if (input->config->pooler_password != NULL && view_is_primary(view)) {
        json_object_set_new(details, "poolers", json_integer(view->poolers.registered));
        json_object_set_new(details, "pooler_risks", pooler_risks_json(input->state->poolers));
    }
    if (input->mode_unset && !policy->sync_on)
        json_object_set_new(json_object_get(details, "settings"), "synchronous_mode_unset",
                            json_true());
    if (policy->sync_quorum)
        json_object_set_new(json_object_get(details, "settings"), "quorum_commit", json_true());
}

static json_t *etcd_json(const struct details_input *input)
{
    const struct view *view = input->state->view;
    const struct config_etcd *etcd = &input->config->etcd;
    bool tls = false;
    for (size_t i = 0; i < etcd->endpoints.n; i++)
        tls |= text_starts_with(etcd->endpoints.item[i], "https:");
    if (input->config->tls.mode != CONFIG_TLS_OFF && !etcd->external)
        tls = input->config->tls.use.report.stage == TLS_STAGE_ON;
    return json_pack("{s:b,s:b,s:b}", "reachable", view != NULL && view->dcs.reachable, "external",
                     etcd->external, "tls", tls);
}

json_t *details_sections(const struct config *config, const struct view *view)
{
    return drift_publishes_sections(view)
               ? drift_sections_to_json(config->backup.enabled, config->pooler_password != NULL)
               : NULL;
}

json_t *details_status(const struct details_input *input)
{
    const struct api_state *state = input->state;
    const struct view *view = state->view;
    json_t *details = json_pack("{s:o,s:o}", "members", details_roster(state, input->config),
                                "etcd", etcd_json(input));
    if (view != NULL && view->dcs.loaded)
        add_cluster_details(details, input);
    if (view != NULL && !state->witness)
        json_object_update_new(details,
                               json_pack("{s:b,s:o*}", "guard_connected", view->guard.connected,
                                         "sections", details_sections(input->config, view)));
    if (view != NULL && state->postgres.queryable && member_role_leads(state->postgres.role))
        json_object_set_new(details, "replication", replication_json(view));
    if (state->postgres.queryable && state->postgres.subscriptions > 0)
        json_object_set_new(details, "subscriptions", json_integer(state->postgres.subscriptions));
    if (state->postgres.weak_commit_level != NULL)
        json_object_set_new(details, "synchronous_commit",
                            json_string(state->postgres.weak_commit_level));
    if (state->postgres.crashes > 0)
        json_object_set_new(details, "seconds_since_crash",
                            json_integer(mono_diff(input->now, state->postgres.crashed_at) / 1000));
    if (json_array_size(state->warnings) > 0)
        json_object_set_new(details, "warnings", json_deep_copy(state->warnings));
    if (state->timeline_skip.id[0] != '\0')
        json_object_set_new(details, "timeline_skip", timeline_skip_json(&state->timeline_skip));
    add_storage_details(details, input);
    json_t *status = status_json(state, &(struct request){ .now = input->now });
    json_object_set_new(status, "details", details);
    return status;
}
