/* Follows the cluster's prefix in etcd (etcd/feed.h), interprets changes, looks up single keys, and
 * checks whether the previous leader's lease still exists. */
#include "sidecar/observe/cluster.h"

#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "cluster/keys.h"
#include "etcd/feed.h"
#include "etcd/lease.h"
#include "sidecar/core/election/failover_timing.h"
#include "sidecar/core/lease/holder_expiry.h"
#include "sidecar/observe/cluster_view.h"
#include "json/json.h"

enum {
    LEASE_QUERY_MS = 500,      /* interval between queries of the last leader's lease (L7) */
    READ_TIMEOUT_MIN_MS = 300, /* minimum timeout of a read, however short the ttl */
};

struct cluster {
    struct cluster_spec spec;
    char *prefix;
    char *self;
    struct source *changed;
    struct etcd_feed *feed;
    const struct etcd_feed_state *state; /* owned by the feed */
    struct parsed_cluster_keys parsed;   /* parsed from the table at each change */

    bool full; /* the key table is full, and that has been logged */

    /* State that depends on when changes were observed. */
    int64_t sync_absent_revision; /* the revision at which /sync was seen to be absent */
    struct failover_timing failover;

    /* Queries whether the lease of a last leader that did not release it still exists (L7). */
    struct etcd_call *lease_query;
    /* fires for the next query, or when the last leader's ownership expires */
    struct source *lease_query_timer;
    struct mono asked_at;
    int64_t asked_lease;
    int64_t asked_revision; /* of the etcd key that names asked_lease */
    struct holder_expiry expiry;
};

/* --- results of other requests --- */

void cluster_record_response(struct cluster *cluster, struct mono sent, int64_t revision,
                             uint64_t term)
{
    etcd_feed_record_response(cluster->feed, sent, revision, term);
}

void cluster_cache_key(struct cluster *cluster, const struct etcd_kv *kv)
{
    etcd_feed_record_key(cluster->feed, kv);
}

void cluster_cache_write(struct cluster *cluster, const char *name, const char *value,
                         int64_t revision, int64_t lease)
{
    const struct etcd_kv kv = { .key = name,
                                .value = value,
                                .value_len = strlen(value),
                                .mod_revision = revision,
                                .lease = lease };
    etcd_feed_record_key(cluster->feed, &kv);
}

void cluster_cache_absence(struct cluster *cluster, const char *name, int64_t revision)
{
    etcd_feed_record_absent(cluster->feed, name, revision);
}

void cluster_resync(struct cluster *cluster)
{
    etcd_feed_resync(cluster->feed);
    source_trigger(cluster->changed);
}

void cluster_reload_from_any_endpoint(struct cluster *cluster)
{
    etcd_feed_read_from_any(cluster->feed);
}

/* --- handling of changes --- */

static void track_sync_absence(struct cluster *cluster)
{
    int64_t deleted_revision = etcd_table_revision(&cluster->state->table, KEY_SYNC);
    if (cluster->parsed.view.sync.exists)
        cluster->sync_absent_revision = 0;
    else if (cluster->sync_absent_revision == 0)
        cluster->sync_absent_revision =
            deleted_revision != 0 ? deleted_revision : cluster->state->revision;
}

static void track_failover_request(struct cluster *cluster)
{
    const struct key_progress progress = {
        .loaded = cluster->state->loaded,
        .revision = cluster->state->revision,
        .renewed_revision = etcd_table_revision(&cluster->state->table, KEY_RENEWED),
        .leader_deleted_revision = etcd_table_revision(&cluster->state->table, KEY_LEADER),
    };
    failover_timing_update(&cluster->failover, &cluster->parsed.view, progress, clock_mono());
}

static void track_renewal_record(struct cluster *cluster)
{
    auto_json json_t *json = json_loads(cluster_value(cluster, KEY_RENEWED), JSON_DECODE_ANY, NULL);
    holder_expiry_note_renewal(&cluster->expiry,
                               etcd_table_revision(&cluster->state->table, KEY_RENEWED),
                               json_int_at(json, "ttl") * 1000, clock_mono());
}

static void log_if_table_full(struct cluster *cluster)
{
    bool full = etcd_table_full(&cluster->state->table);
    if (full && !cluster->full)
        log_error("etcd: more than %d keys under %s, so the cluster state cannot be loaded; "
                  "delete unrelated keys under that prefix",
                  LIMIT_KEYS, cluster->prefix);
    cluster->full = full;
}

static void on_keys_changed(void *arg)
{
    struct cluster *cluster = arg;
    cluster_view_read(etcd_feed_table(cluster->feed), cluster->self, &cluster->parsed);
    track_sync_absence(cluster);
    track_failover_request(cluster);
    track_renewal_record(cluster);
    log_if_table_full(cluster);
    source_trigger(cluster->changed);
}

/* Discards derived state, because etcd was replaced or restored to an earlier revision (S6). */
static void on_feed_reset(void *arg)
{
    struct cluster *cluster = arg;
    log_error("etcd: cluster ID changed or revision decreased; discarding cached cluster state");
    failover_timing_reset(&cluster->failover);
    holder_expiry_reset(&cluster->expiry);
    cluster->sync_absent_revision = 0;
}

/* --- the last leader's lease (L7) --- */

static void on_lease_query(void *arg, const struct etcd_lease_result *result)
{
    struct cluster *cluster = arg;
    cluster->lease_query = etcd_call_free(cluster->lease_query);
    const struct holder_lease_reply reply = {
        .lease_id = cluster->asked_lease,
        .record_revision = cluster->asked_revision,
        .known_term = cluster->state->term,
        .ttl_s = result->ttl_s,
        .revision = result->outcome.header.revision,
        .term = result->outcome.header.raft_term,
    };
    if (result->outcome.code == ERR_OK &&
        holder_expiry_note_lease_reply(&cluster->expiry, &reply)) {
        log_info("etcd: lease %llx of the previous leader no longer exists; the leader key can "
                 "be acquired once its last renewal has expired",
                 (unsigned long long)cluster->asked_lease);
        source_trigger(cluster->changed);
    } else {
        source_arm_in(cluster->lease_query_timer, LEASE_QUERY_MS);
    }
}

static void query_last_leader_lease(struct cluster *cluster, struct mono now)
{
    const struct dcs_view *view = &cluster->parsed.view;
    if (cluster->lease_query != NULL)
        return;
    bool same = cluster->asked_lease == view->holder.lease_id;
    if (same && mono_diff(now, cluster->asked_at) < LEASE_QUERY_MS)
        return;
    cluster->asked_at = now;
    cluster->asked_lease = view->holder.lease_id;
    cluster->asked_revision = view->holder.mod_revision;
    struct etcd_options options = { .timeout_ms = cluster->spec.ttl_ms / 4, .endpoint = ETCD_ANY };
    cluster->lease_query = etcd_lease_time_to_live(cluster->spec.etcd, view->holder.lease_id,
                                                   options, on_lease_query, cluster);
}

static bool last_leader_lease_has_expired(struct cluster *cluster, const struct dcs_view *view,
                                          struct mono now)
{
    if (holder_expiry_needs_lease_query(&cluster->expiry, view))
        query_last_leader_lease(cluster, now);
    struct mono gone_at = holder_expiry_time(&cluster->expiry, view, cluster->spec.ttl_ms);
    if (!mono_before(now, gone_at))
        return true;
    if (!mono_is_never(gone_at))
        source_arm_at(cluster->lease_query_timer, gone_at);
    return false;
}

/* --- the view --- */

struct dcs_identity cluster_identity(const struct cluster *cluster)
{
    const struct sync_state *sync = &cluster->parsed.view.sync;
    return (struct dcs_identity){
        .cluster_id = cluster->state->id,
        .sync_revision = sync->exists ? sync->mod_revision : cluster->sync_absent_revision,
    };
}

static void fill_switchover_schedule(const struct cluster *cluster,
                                     struct failover_request *request)
{
    if (!request->exists)
        return;
    const struct failover *failover = &cluster->parsed.failover;
    int64_t late_ms = failover->scheduled ? clock_wall().ms - failover->scheduled_at.ms : 0;
    request->scheduled_at_ms = failover->scheduled ? failover->scheduled_at.ms : 0;
    request->due = late_ms >= 0 && late_ms < FAILOVER_LATE_MS;
    request->stale = late_ms >= FAILOVER_LATE_MS;
}

void cluster_fill_view(struct cluster *cluster, struct mono now, struct dcs_view *ret_view)
{
    *ret_view = cluster->parsed.view;
    ret_view->loaded = cluster->state->loaded;
    ret_view->reachable =
        cluster->state->has_linearizable &&
        mono_diff(now, cluster->state->linearizable_at) <= cluster->spec.ttl_ms / 2;
    ret_view->same_cluster =
        ret_view->loaded; /* state_record_check_etcd_identity may clear it later */
    ret_view->age_ms = mono_diff(now, cluster->state->last_message_at);
    ret_view->read_at = cluster->state->complete_at;
    ret_view->renewed_ttl_ms = cluster->expiry.renewed_ttl_ms;
    if (cluster_value(cluster, KEY_RENEWED) != NULL)
        ret_view->renewed_mod_revision = cluster->expiry.renewed_revision;
    fill_switchover_schedule(cluster, &ret_view->failover);
    failover_timing_fill(&cluster->failover, ret_view, now);
    ret_view->holder.lease_gone = last_leader_lease_has_expired(cluster, ret_view, now);
}

/* --- single keys --- */

static bool key_from_entry(const struct etcd_entry *entry, struct cluster_key *ret_key)
{
    if (entry == NULL)
        return false;
    *ret_key = (struct cluster_key){
        .name = entry->name,
        .value = entry->value,
        .len = entry->len,
        .create_revision = entry->create_revision,
        .mod_revision = entry->mod_revision,
        .lease = entry->lease,
    };
    return true;
}

bool cluster_get(const struct cluster *cluster, const char *name, struct cluster_key *ret_key)
{
    return key_from_entry(etcd_table_find(&cluster->state->table, name), ret_key);
}

const char *cluster_value(const struct cluster *cluster, const char *name)
{
    const struct etcd_entry *entry = etcd_table_find(&cluster->state->table, name);
    return entry != NULL ? entry->value : NULL;
}

bool cluster_next(const struct cluster *cluster, const char *prefix, const char *after,
                  struct cluster_key *ret_key)
{
    return key_from_entry(etcd_table_next(&cluster->state->table, prefix, after), ret_key);
}

size_t cluster_count_keys(const struct cluster *cluster)
{
    return cluster->state->table.n;
}

const char *cluster_prefix(const struct cluster *cluster)
{
    return cluster->prefix;
}

char *cluster_full_key(const struct cluster *cluster, const char *name)
{
    struct text key = text_new(LIMIT_PATH);
    text_addf(&key, "%s%s", cluster->prefix, name);
    return text_take(&key);
}

const char *cluster_self(const struct cluster *cluster)
{
    return cluster->self;
}

int64_t cluster_revision(const struct cluster *cluster)
{
    return cluster->state->revision;
}

struct wall cluster_last_seen(const struct cluster *cluster)
{
    return cluster->state->last_seen;
}

/* --- creation and destruction --- */

static void on_lease_query_timer(void *arg)
{
    struct cluster *cluster = arg;
    source_trigger(cluster->changed); /* the next cluster_fill_view repeats the query */
}

/* Returns how long the watch may be silent before it is checked for lag. The leader writes to etcd
 * every ttl/4 (core/lease/keeper.c), and may need a second attempt. */
static int64_t max_watch_silence_ms(int64_t ttl_ms)
{
    return ttl_ms * 5 / 16;
}

static int64_t read_timeout_ms(int64_t ttl_ms)
{
    return ttl_ms / 8 > READ_TIMEOUT_MIN_MS ? ttl_ms / 8 : READ_TIMEOUT_MIN_MS;
}

struct cluster *cluster_new(const struct cluster_spec *spec)
{
    struct cluster *cluster = mem_struct(struct cluster);
    cluster->spec = *spec;
    cluster->prefix = mem_strdup(spec->prefix);
    cluster->self = mem_strdup(spec->self);
    cluster->changed = loop_defer(spec->loop, spec->changed, spec->arg);
    cluster->lease_query_timer = loop_timer(spec->loop, on_lease_query_timer, cluster);
    const struct etcd_feed_spec feed = {
        .loop = spec->loop,
        .etcd = spec->etcd,
        .prefix = spec->prefix,
        .check_ms = max_watch_silence_ms(spec->ttl_ms),
        .check_only_if_silent = true,
        .timeout_ms = read_timeout_ms(spec->ttl_ms),
        .changed = on_keys_changed,
        .reset = on_feed_reset,
        .arg = cluster,
    };
    cluster->feed = etcd_feed_new(&feed);
    cluster->state = etcd_feed_state(cluster->feed);
    return cluster;
}

struct cluster *cluster_free(struct cluster *cluster)
{
    if (cluster == NULL)
        return NULL;
    etcd_call_free(cluster->lease_query);
    source_free(cluster->lease_query_timer);
    source_free(cluster->changed);
    etcd_feed_free(cluster->feed);
    free(cluster->prefix);
    free(cluster->self);
    free(cluster);
    return NULL;
}

void cluster_set_ttl(struct cluster *cluster, int64_t ttl_ms)
{
    cluster->spec.ttl_ms = ttl_ms;
    etcd_feed_set_timing(cluster->feed, max_watch_silence_ms(ttl_ms), read_timeout_ms(ttl_ms));
}
