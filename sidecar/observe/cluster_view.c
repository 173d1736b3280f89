#include "sidecar/observe/cluster_view.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "cluster/branches_json.h"
#include "cluster/claims_json.h"
#include "cluster/history.h"
#include "cluster/keys.h"
#include "cluster/member_json.h"
#include "cluster/status.h"
#include "cluster/sync_state_json.h"
#include "cluster/upgrade_json.h"
#include "sidecar/core/rejoin/history.h"
#include "json/json.h"

static void warn_unparsable_key(struct etcd_entry *entry, const struct err *err)
{
    if (!entry->error_logged)
        log_warn("etcd: could not parse key %s: %s; assuming the most restrictive value until "
                 "it is rewritten",
                 entry->name, err->text);
    entry->error_logged = true;
}

static void read_leader(const struct etcd_table *table, struct dcs_view *view)
{
    const struct etcd_entry *entry = etcd_table_find(table, KEY_LEADER);
    if (entry == NULL)
        return;
    view->leader_exists = true;
    text_copy(view->leader, sizeof(view->leader), entry->value);
    view->leader_lease = entry->lease;
    view->leader_create_revision = entry->create_revision;
    view->leader_mod_revision = entry->mod_revision;
}

static void read_lease_holder_key(const struct etcd_table *table, struct dcs_view *view)
{
    struct etcd_entry *entry = etcd_table_find(table, KEY_RELEASE);
    if (entry == NULL)
        return;
    struct err err;
    if (lease_holder_from_json(entry->value, entry->len, entry->mod_revision, &view->holder,
                               &err) == ERR_OK)
        return;
    warn_unparsable_key(entry, &err);
    view->holder = (struct lease_holder){ .exists = true, .mod_revision = entry->mod_revision };
}

static void read_sync(const struct etcd_table *table, struct dcs_view *view)
{
    struct etcd_entry *entry = etcd_table_find(table, KEY_SYNC);
    if (entry == NULL)
        return;
    struct err err;
    if (sync_state_from_json(entry->value, entry->len, entry->mod_revision, &view->sync, &err) ==
        ERR_OK)
        return;
    warn_unparsable_key(entry, &err);
    /* Name a leader that no member can be, so that no member may try to become leader (S1). */
    view->sync = (struct sync_state){ .exists = true, .mod_revision = entry->mod_revision };
    text_copy(view->sync.leader, sizeof(view->sync.leader), "/unreadable");
}

static void read_initialize(const struct etcd_table *table, struct dcs_view *view)
{
    const struct etcd_entry *entry = etcd_table_find(table, KEY_INITIALIZE);
    if (entry == NULL)
        return;
    view->initialize_create_revision = entry->create_revision;
    view->initialize_lease = entry->lease;
    view->initialize = strtoull(entry->value, NULL, 10);
}

static void read_confirmed_position(const struct etcd_table *table, struct dcs_view *view)
{
    struct etcd_entry *entry = etcd_table_find(table, KEY_CONFIRMED);
    if (entry == NULL)
        return;
    view->confirmed_exists = true;
    struct err err;
    if (confirmed_lsn_from_json(entry->value, entry->len, &view->confirmed, &view->confirmed_lsn,
                                &err) == ERR_OK)
        return;
    warn_unparsable_key(entry, &err);
    view->confirmed = (struct timeline){ 0 };
    view->confirmed_lsn = UINT64_MAX; /* no member can have reached this position (S7) */
}

static void read_failover(const struct etcd_table *table, struct parsed_cluster_keys *parsed)
{
    struct etcd_entry *entry = etcd_table_find(table, KEY_FAILOVER);
    if (entry == NULL)
        return;
    struct err err;
    if (failover_from_json(entry->value, entry->len, entry->mod_revision, &parsed->failover,
                           &err) != ERR_OK) {
        warn_unparsable_key(entry, &err);
        return; /* an unreadable request is ignored */
    }
    struct failover_request *request = &parsed->view.failover;
    request->exists = parsed->failover.exists;
    request->accepts_slot_loss = parsed->failover.accepts_slot_loss;
    request->accepts_delay = parsed->failover.accepts_delay;
    request->mod_revision = entry->mod_revision;
    memcpy(request->leader, parsed->failover.leader, sizeof(request->leader));
    memcpy(request->candidate, parsed->failover.candidate, sizeof(request->candidate));
}

/* Returns the peer with that name, adding it if necessary. Returns NULL if the view is full. */
static struct peer *find_or_add_peer(struct dcs_view *view, const char *name)
{
    for (size_t peer = 0; peer < view->n_peers; peer++) {
        if (strcmp(view->peers[peer].member.name, name) == 0)
            return &view->peers[peer];
    }
    if (view->n_peers == LIMIT_MEMBERS)
        return NULL;
    struct peer *peer = &view->peers[view->n_peers++];
    *peer = (struct peer){ .walsender_gone = MONO_NEVER };
    peer->member.state = MEMBER_STATE_UNKNOWN;
    peer->member.tags = tags_default();
    text_copy(peer->member.name, sizeof(peer->member.name), name);
    return peer;
}

/* Reads the member names in /failsafe (L6). An unreadable key lists no real member, so that none
 * may try to become leader. */
static void read_failsafe(const struct etcd_table *table, struct dcs_view *view)
{
    struct etcd_entry *entry = etcd_table_find(table, KEY_FAILSAFE);
    if (entry == NULL)
        return;
    view->failsafe_mod_revision = entry->mod_revision;
    auto_json json_t *json = NULL;
    struct err err;
    if (json_parse(entry->value, entry->len, KEY_FAILSAFE, &json, &err) != ERR_OK) {
        warn_unparsable_key(entry, &err);
        names_add(&view->failsafe, "/unreadable");
        return;
    }
    const char *name;
    json_t *url;
    json_object_foreach (json, name, url) {
        if (!names_full(&view->failsafe) && strlen(name) < LIMIT_NAME)
            names_add(&view->failsafe, name);
    }
    if (view->failsafe.n == json_object_size(json))
        return;
    /* A primary must hear from every member that is named, so a partial list must not be enough. */
    if (names_full(&view->failsafe))
        view->failsafe.n--;
    names_add(&view->failsafe, "/unreadable");
}

static void read_own_member_key(struct etcd_table *table, const char *self, struct dcs_view *view)
{
    char key[sizeof(KEY_MEMBERS) + LIMIT_NAME];
    (void)snprintf(key, sizeof(key), KEY_MEMBERS "%s", self);
    struct etcd_entry *entry = etcd_table_find(table, key);
    struct member member = { .pause = false };
    if (entry == NULL || member_from_json(self, entry->value, entry->len, &member, NULL) != ERR_OK)
        return;
    view->self_paused = member.pause;
    memcpy(view->self_api_url, member.api_url, LIMIT_URL);
}

static void read_member(struct etcd_entry *entry, const char *self, struct dcs_view *view)
{
    const char *name = entry->name + strlen(KEY_MEMBERS);
    if (strcmp(name, self) == 0 || *name == '\0' || strlen(name) >= LIMIT_NAME)
        return;
    struct peer *peer = find_or_add_peer(view, name);
    if (peer == NULL)
        return;
    peer->has_key = true;
    struct err err;
    if (member_from_json(name, entry->value, entry->len, &peer->member, &err) != ERR_OK)
        warn_unparsable_key(entry, &err);
    /* Patroni before 4.1 publishes one position, the greater of the received and the replayed. */
    if (!peer->member.has_receive_lsn && peer->member.replay_lsn == LSN_NONE &&
        peer->member.role == MEMBER_ROLE_REPLICA)
        peer->member.receive_lsn = peer->member.xlog_location;
    if (peer->member.role == MEMBER_ROLE_STANDBY_LEADER && peer->member.timeline == 1)
        peer->timeline.tli = 1; /* timeline 1 has no history */
}

/* Reads the leader and the members in /sync first, if the view has no room for all members. */
static void read_leader_and_sync_members(struct etcd_table *table, const char *self,
                                         struct dcs_view *view)
{
    struct etcd_entry *entry = NULL;
    size_t n = 0;
    while ((entry = etcd_table_next(table, KEY_MEMBERS, entry ? entry->name : "")) != NULL)
        n++;
    while (n > LIMIT_MEMBERS &&
           (entry = etcd_table_next(table, KEY_MEMBERS, entry ? entry->name : "")) != NULL) {
        const char *name = entry->name + strlen(KEY_MEMBERS);
        if (strcmp(name, view->leader) == 0 || strcmp(name, view->sync.leader) == 0 ||
            names_has(&view->sync.standbys, name))
            read_member(entry, self, view);
    }
}

static void read_peers(struct etcd_table *table, const char *self, struct dcs_view *view)
{
    struct etcd_entry *entry = NULL;
    read_leader_and_sync_members(table, self, view);
    while ((entry = etcd_table_next(table, KEY_MEMBERS, entry ? entry->name : "")) != NULL)
        read_member(entry, self, view);
    while ((entry = etcd_table_next(table, KEY_DATA, entry ? entry->name : "")) != NULL) {
        const char *name = entry->name + strlen(KEY_DATA);
        struct peer *peer = strcmp(name, self) == 0 ? NULL : find_or_add_peer(view, name);
        if (peer != NULL)
            peer->data_id_revision = entry->mod_revision;
    }
}

/* With thousands of slots, parsing this key again at every change of another delays a failover. */
static void read_status(const struct etcd_table *table, const char *self, struct dcs_view *view)
{
    struct etcd_entry *entry = etcd_table_find(table, KEY_STATUS);
    if (entry == NULL)
        return;
    auto_status struct status status = { .optime = LSN_NONE };
    struct err err;
    if (entry->memo[0] == 0) {
        if (status_from_json(entry->value, entry->len, &status, &err) != ERR_OK)
            warn_unparsable_key(entry, &err);
        entry->memo[0] = status.optime;
        entry->memo[1] =
            status.primary[0] == '\0' ? FACT_UNKNOWN : fact_of(text_equal(status.primary, self));
    }
    view->optime = entry->memo[0];
    view->own_status = (enum fact)entry->memo[1];
    view->status_revision = entry->mod_revision;
}

/* True if the member's timeline follows the `last` entry of /history. A primary whose timeline
 * number has skipped a value publishes that entry as pgvigil_fork. */
static bool member_forked_at(const struct etcd_table *table, const char *member,
                             const struct history_entry *last)
{
    char key[sizeof(KEY_MEMBERS) + LIMIT_NAME];
    (void)snprintf(key, sizeof(key), KEY_MEMBERS "%s", member);
    const struct etcd_entry *entry = etcd_table_find(table, key);
    auto_json json_t *json = entry != NULL ? json_loadb(entry->value, entry->len, 0, NULL) : NULL;
    const json_t *fork = json_object_get(json, "pgvigil_fork");
    return json_integer_value(json_array_get(fork, 0)) == last->tli &&
           (lsn_t)json_integer_value(json_array_get(fork, 1)) == last->lsn;
}

/* Copies /history to the peers that it describes: the leader that began the current timeline, a
 * standby leader on it, or a primary that names its last entry. Equal timeline numbers alone do not
 * prove equal histories. */
static void assign_history_to_peers(const struct etcd_table *table, const struct history *history,
                                    struct dcs_view *view)
{
    const struct history_entry *last = &history->entries[history->n - 1];
    view->history_end = (struct timeline_entry){ .tli = last->tli, .switch_at = last->lsn };
    view->history.tli = history_latest_timeline(view);
    view->history.n = history->n;
    for (size_t at = 0; at < history->n; at++)
        view->history.entries[at] =
            (struct timeline_entry){ history->entries[at].tli, history->entries[at].lsn };
    for (size_t at = 0; at < view->n_peers; at++) {
        struct peer *peer = &view->peers[at];
        bool author = strcmp(peer->member.name, last->leader) == 0 ||
                      peer->member.role == MEMBER_ROLE_STANDBY_LEADER;
        bool next = peer->member.timeline == history_timeline(history);
        bool later = peer->member.timeline > history_timeline(history) &&
                     member_forked_at(table, peer->member.name, last);
        if (!(author && next) && !later)
            continue;
        peer->timeline = view->history;
        peer->timeline.tli = peer->member.timeline;
    }
}

static void read_history(const struct etcd_table *table, struct dcs_view *view)
{
    struct etcd_entry *entry = etcd_table_find(table, KEY_HISTORY);
    if (entry == NULL)
        return;
    auto_free struct history *history = mem_struct(struct history);
    struct err err;
    if (history_from_json(entry->value, entry->len, history, &err) != ERR_OK)
        warn_unparsable_key(entry, &err);
    else if (history->n > 0)
        assign_history_to_peers(table, history, view);
}

static uint32_t timeline_number(const json_t *json)
{
    json_int_t timeline = json_integer_value(json);
    return timeline > 0 && timeline <= UINT32_MAX ? (uint32_t)timeline : 0;
}

static void read_timeline(const struct etcd_table *table, struct dcs_view *view)
{
    const struct etcd_entry *entry = etcd_table_find(table, KEY_TIMELINE);
    auto_json json_t *json =
        entry != NULL ? json_loadb(entry->value, entry->len, JSON_DECODE_ANY, NULL) : NULL;
    view->timeline = timeline_number(json);
}

/* A major upgrade rewrites /initialize, and numbers its timelines from 1 again. */
static void read_reserved_timeline(const struct etcd_table *table, struct dcs_view *view)
{
    const struct etcd_entry *entry = etcd_table_find(table, KEY_RESERVED);
    const struct etcd_entry *initialize = etcd_table_find(table, KEY_INITIALIZE);
    if (entry == NULL || initialize == NULL || entry->mod_revision < initialize->mod_revision)
        return;
    auto_json json_t *json = json_parse_or_null(entry->value, entry->len);
    view->reserved_timeline = timeline_number(json_object_get(json, "timeline"));
    (void)text_copy(view->reserved_by, LIMIT_NAME, json_string_or_empty(json, "member"));
    const struct etcd_entry *status = etcd_table_find(table, KEY_STATUS);
    if (status == NULL || status->mod_revision < entry->mod_revision)
        view->reserved_basis = race_basis_from_name(json_string_or_empty(json, "basis"));
}

/* Timelines are numbered again after a major upgrade, which rewrites /initialize. */
static void read_branches(const struct etcd_table *table, struct dcs_view *view)
{
    const struct etcd_entry *entry = etcd_table_find(table, KEY_BRANCHES);
    const struct etcd_entry *initialize = etcd_table_find(table, KEY_INITIALIZE);
    if (entry != NULL && initialize != NULL && entry->mod_revision > initialize->mod_revision)
        view->branches = branch_marks_from_json(entry->value);
}

static void read_dismissed_members(const struct etcd_table *table, struct dcs_view *view)
{
    const struct etcd_entry *entry = etcd_table_find(table, KEY_REMOTE);
    auto_json json_t *json = entry != NULL ? json_parse_or_null(entry->value, entry->len) : NULL;
    const json_t *names = json_object_get(json, REMOTE_DISMISSED);
    for (size_t i = 0; i < json_array_size(names); i++) {
        const char *name = json_string_value(json_array_get(names, i));
        if (name != NULL && strlen(name) < LIMIT_NAME)
            names_add(&view->dismissed, name);
    }
}

/* A record that is older than /initialize describes another cluster. A restore can also give
 * an empty cluster its first data. */
static void read_upgrade(const struct etcd_table *table, struct dcs_view *view)
{
    const struct etcd_entry *entry = etcd_table_find(table, KEY_UPGRADE);
    const struct etcd_entry *initialize = etcd_table_find(table, KEY_INITIALIZE);
    const struct etcd_entry *survey = etcd_table_find(table, KEY_UPGRADE_SURVEY);
    if (entry != NULL) {
        bool applies = initialize != NULL && initialize->mod_revision <= entry->mod_revision;
        struct upgrade *record = &view->upgrade;
        *record = upgrade_from_json(entry->value, entry->mod_revision);
        applies |= upgrade_is_restore(record) && view->initialize == 0 &&
                   record->old_system_id == 0 && record->new_system_id == 0;
        if (!applies)
            *record = upgrade_from_json(NULL, entry->mod_revision);
    }
    if (survey != NULL) {
        const struct upgrade asked = upgrade_from_json(survey->value, 0);
        view->survey_restore = asked.restore;
        (void)text_copy(view->survey_member, LIMIT_NAME, asked.leader);
        view->survey_revision = survey->mod_revision;
        view->survey_major = (int)strtol(survey->value, NULL, 10);
    }
}

void cluster_view_read(struct etcd_table *table, const char *self, struct parsed_cluster_keys *ret)
{
    *ret = (struct parsed_cluster_keys){ 0 };
    struct dcs_view *view = &ret->view;
    read_leader(table, view);
    read_lease_holder_key(table, view);
    read_sync(table, view);
    read_initialize(table, view);
    read_confirmed_position(table, view);
    read_failover(table, ret);
    read_status(table, self, view);
    read_peers(table, self, view);
    read_own_member_key(table, self, view);
    read_failsafe(table, view);
    read_timeline(table, view);
    read_history(table, view);
    read_reserved_timeline(table, view);
    read_upgrade(table, view);
    read_branches(table, view);
    read_dismissed_members(table, view);

    const struct etcd_entry *config = etcd_table_find(table, KEY_CONFIG);
    view->config_mod_revision = config != NULL ? config->mod_revision : 0;
}
