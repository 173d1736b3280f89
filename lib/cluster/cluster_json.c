#include "cluster/cluster_json.h"

#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/url.h"
#include "json/json.h"

/* Adds the host and port of a URL such as "postgres://host:port/db" or
 * "postgres://[::1]:port/db". */
static void add_host_and_port(json_t *entry, const char *conn_url)
{
    struct url url;
    if (!url_parse(conn_url, &url))
        return;
    json_object_set_new(entry, "host", json_string(url.host));
    if (url.port != 0)
        json_object_set_new(entry, "port", json_integer(url.port));
}

static const char *published_role(const struct cluster_facts *facts, const char *name,
                                  const json_t *member)
{
    if (strcmp(facts->leader, name) == 0)
        return strcmp(json_string_or_empty(member, "role"), "standby_leader") == 0
                   ? "standby_leader"
                   : "leader";
    bool sync = facts->sync != NULL && sync_mode_is_active(facts->sync) &&
                names_has(&facts->sync->standbys, name);
    if (!sync)
        return "replica";
    return facts->quorum_mode || facts->sync->quorum > 0 ? "quorum_standby" : "sync_standby";
}

/* Adds the LSN as text and its lag behind the leader in bytes, or "unknown" for both. */
static void add_lsn_and_lag(json_t *entry, const char *lsn_key, const char *lag_key,
                            const json_t *position, lsn_t optime)
{
    if (!json_is_integer(position)) {
        json_object_set_new(entry, lsn_key, json_string("unknown"));
        json_object_set_new(entry, lag_key, json_string("unknown"));
        return;
    }
    lsn_t lsn = (lsn_t)json_integer_value(position);
    char text[LSN_TEXT_MAX];
    json_object_set_new(entry, lsn_key, json_string(lsn_format(lsn, text)));
    json_object_set_new(entry, lag_key,
                        json_integer(optime > lsn ? (json_int_t)(optime - lsn) : 0));
}

json_t *cluster_member_json(const struct cluster_facts *facts, const char *name,
                            const json_t *member)
{
    static const char *const copied[] = {
        "timeline", "pending_restart", "pending_restart_reason", "scheduled_restart", "tags",
        "site",     "pgvigil_warming"
    };
    json_t *entry = json_object();
    const char *role = published_role(facts, name, member);
    bool leader = strcmp(role, "leader") == 0;
    const char *state = leader ? "" : json_string_or_empty(member, "replication_state");
    json_object_set_new(entry, "name", json_string(name));
    json_object_set_new(entry, "role", json_string(role));
    json_object_set_new(
        entry, "state",
        json_string(state[0] != '\0' ? state : json_string_or_empty(member, "state")));
    if (json_object_get(member, "api_url") != NULL)
        json_object_set(entry, "api_url", json_object_get(member, "api_url"));
    add_host_and_port(entry, json_string_or_empty(member, "conn_url"));
    for (size_t i = 0; i < sizeof(copied) / sizeof(copied[0]); i++)
        if (json_object_get(member, copied[i]) != NULL)
            json_object_set(entry, copied[i], json_object_get(member, copied[i]));
    if (strcmp(facts->leader, name) == 0)
        return entry;
    add_lsn_and_lag(entry, "receive_lsn", "receive_lag", json_object_get(member, "receive_lsn"),
                    facts->optime);
    add_lsn_and_lag(entry, "replay_lsn", "replay_lag", json_object_get(member, "replay_lsn"),
                    facts->optime);
    add_lsn_and_lag(entry, "lsn", "lag", json_object_get(member, "xlog_location"), facts->optime);
    return entry;
}

json_t *cluster_witness_json(const char *name, const json_t *witness)
{
    json_t *entry = json_object();
    json_object_set_new(entry, "name", json_string(name));
    if (json_is_object(witness))
        json_object_update(entry, (json_t *)(uintptr_t)witness);
    return entry;
}

void cluster_add_schedule(json_t *cluster, const json_t *failover)
{
    if (json_string_or_empty(failover, "scheduled_at")[0] == '\0')
        return;
    json_t *entry = json_object();
    json_object_set(entry, "at", json_object_get(failover, "scheduled_at"));
    if (json_string_or_empty(failover, "leader")[0] != '\0')
        json_object_set(entry, "from", json_object_get(failover, "leader"));
    if (json_string_or_empty(failover, "member")[0] != '\0')
        json_object_set(entry, "to", json_object_get(failover, "member"));
    json_object_set_new(cluster, "scheduled_switchover", entry);
}

static int compare_member_names(const void *a, const void *b)
{
    return strcmp(json_string_or_empty(*(json_t *const *)a, "name"),
                  json_string_or_empty(*(json_t *const *)b, "name"));
}

void cluster_sort_members(json_t *members)
{
    size_t n = json_array_size(members);
    json_t **sorted = mem_array(n + 1, sizeof(sorted[0]));
    for (size_t i = 0; i < n; i++)
        sorted[i] = json_incref(json_array_get(members, i));
    qsort(sorted, n, sizeof(sorted[0]), compare_member_names);
    json_array_clear(members);
    for (size_t i = 0; i < n; i++)
        json_array_append_new(members, sorted[i]);
    free(sorted);
}
