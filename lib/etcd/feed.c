#include "etcd/feed.h"

#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/clock.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "etcd/watch.h"

enum {
    PAUSE_MS = 100,        /* delay before a retry */
    BEHIND_MS = 500,       /* how long the watch may take to deliver a change that a read saw */
    FULL_PAUSE_MS = 10000, /* retry delay when the prefix has more than LIMIT_KEYS keys */
};

struct etcd_feed {
    struct etcd_feed_spec spec;
    char *prefix;
    struct etcd_feed_state state;
    const struct etcd_feed *avoid;

    struct source *timer;   /* fires for the next read or the next check */
    struct etcd_call *read; /* pending read of the whole prefix */
    struct mono read_sent;
    int64_t read_min_revision; /* highest revision known when that read was sent */
    struct etcd_watch *watch;
    struct etcd_call *check; /* pending check of the keys' revisions */
    struct mono check_sent;
    struct rival_read {
        struct etcd_feed *feed;
        struct etcd_call *call;
        struct mono sent;
        int64_t min_revision;
    } rivals[LIMIT_ENDPOINTS];  /* see etcd_feed_read_from_any */
    int64_t delivered_revision; /* the watch has delivered every change up to this revision */
    int64_t purge_revision;     /* delivered_revision at the previous tombstone purge */
};

static void start_prefix_read(struct etcd_feed *feed);

static const char *strip_prefix(const struct etcd_feed *feed, const char *key)
{
    size_t len = strlen(feed->prefix);
    return strncmp(key, feed->prefix, len) == 0 && key[len] != '\0' ? key + len : NULL;
}

static bool store_kv_in_table(struct etcd_feed *feed, const struct etcd_kv *kv)
{
    struct etcd_kv named = *kv;
    named.key = strip_prefix(feed, kv->key);
    return named.key != NULL && etcd_table_put(&feed->state.table, &named);
}

static void record_response_header(struct etcd_feed *feed, const struct etcd_header *header)
{
    struct etcd_feed_state *state = &feed->state;
    state->last_message_at = clock_mono();
    state->last_seen = clock_wall();
    if (state->id == 0)
        state->id = header->cluster_id;
    if (header->revision > state->revision)
        state->revision = header->revision;
}

static void cancel_requests(struct etcd_feed *feed)
{
    feed->read = etcd_call_free(feed->read);
    feed->check = etcd_call_free(feed->check);
    feed->watch = etcd_watch_free(feed->watch);
    feed->state.behind = false;
}

static void switch_to_next_endpoint(struct etcd_feed *feed)
{
    struct etcd *etcd = feed->spec.etcd;
    int next = etcd_endpoint_after(etcd, feed->state.endpoint);
    if (feed->avoid != NULL && next == feed->avoid->state.endpoint)
        next = etcd_endpoint_after(etcd, next);
    feed->state.endpoint = next;
}

static void retry_on_next_endpoint(struct etcd_feed *feed, const char *why)
{
    const char *url = etcd_endpoint_url(feed->spec.etcd, feed->state.endpoint);
    log_debug("etcd: %s at %s; reading again from the next endpoint", why, url ? url : "?");
    cancel_requests(feed);
    switch_to_next_endpoint(feed);
    source_arm_in(feed->timer, PAUSE_MS);
}

static void apply_event(struct etcd_feed *feed, const struct etcd_event *event, bool *changed)
{
    const char *name = strip_prefix(feed, event->kv.key);
    if (name == NULL)
        return;
    feed->delivered_revision = event->kv.mod_revision;
    if (event->deleted)
        *changed |= etcd_table_delete(&feed->state.table, name, event->kv.mod_revision);
    else
        *changed |= store_kv_in_table(feed, &event->kv);
}

static void apply_events(struct etcd_feed *feed, const struct etcd_notification *notification)
{
    bool changed = false;
    for (size_t event = 0; event < notification->n_events; event++) {
        apply_event(feed, &notification->events[event], &changed);
        feed->state.complete_revision = notification->events[event].kv.mod_revision;
    }
    feed->state.behind = false;
    if (etcd_table_full(&feed->state.table)) {
        /* A key may have been dropped, and must not be mistaken for absent. */
        feed->state.loaded = false;
        changed = true;
        cancel_requests(feed);
        start_prefix_read(feed);
    }
    if (changed)
        feed->spec.changed(feed->spec.arg);
}

static void on_watch_notification(void *arg, const struct etcd_notification *notification)
{
    struct etcd_feed *feed = arg;
    switch (notification->kind) {
    case ETCD_WATCH_CREATED:
    case ETCD_WATCH_PROGRESS:
        record_response_header(feed, &notification->header);
        break;
    case ETCD_WATCH_EVENTS:
        record_response_header(feed, &notification->header);
        apply_events(feed, notification);
        break;
    case ETCD_WATCH_COMPACTED:
        log_debug("etcd: the watch revision was compacted; reading again");
        cancel_requests(feed);
        start_prefix_read(feed);
        break;
    case ETCD_WATCH_LOST:
        retry_on_next_endpoint(feed, notification->reason);
        break;
    }
}

static void start_watch(struct etcd_feed *feed, int64_t revision)
{
    struct etcd_watch_spec spec = {
        .key = feed->prefix,
        .prefix = true,
        .start_revision = revision + 1,
        .timeout_ms = feed->spec.timeout_ms,
        .endpoint = feed->state.endpoint,
        .fn = on_watch_notification,
        .arg = feed,
    };
    feed->watch = etcd_watch_new(feed->spec.etcd, &spec);
    source_arm_in(feed->timer, feed->spec.check_ms);
}

/* --- checking that the watch keeps up --- */

static int compare_key(const void *key, const void *kv)
{
    return strcmp(key, ((const struct etcd_kv *)kv)->key);
}

static bool range_result_has_key(const struct etcd_feed *feed,
                                 const struct etcd_range_result *result, const char *name)
{
    auto_text struct text key = text_new(LIMIT_PATH);
    text_add(&key, feed->prefix);
    text_add(&key, name);
    return result->n_kvs > 0 &&
           bsearch(text_str(&key), result->kvs, result->n_kvs, sizeof(*result->kvs), compare_key);
}

/* Returns true if the range result shows a change that the watch has not delivered yet. */
static bool watch_is_behind(const struct etcd_feed *feed, const struct etcd_range_result *result)
{
    const struct etcd_table *table = &feed->state.table;
    for (size_t kv = 0; kv < result->n_kvs; kv++) {
        const char *name = strip_prefix(feed, result->kvs[kv].key);
        if (name != NULL && etcd_table_revision(table, name) < result->kvs[kv].mod_revision)
            return true;
    }
    const struct etcd_entry *entry = NULL;
    while ((entry = etcd_table_next(table, "", entry ? entry->name : "")) != NULL) {
        if (entry->mod_revision <= result->outcome.header.revision &&
            !range_result_has_key(feed, result, entry->name))
            return true; /* the key was deleted */
    }
    return false;
}

static void on_revision_check(void *arg, const struct etcd_range_result *result)
{
    struct etcd_feed *feed = arg;
    const struct etcd_header *header = &result->outcome.header;
    feed->check = etcd_call_free(feed->check);
    if (result->outcome.code != ERR_OK) {
        retry_on_next_endpoint(feed, result->outcome.error);
        return;
    }
    if (header->cluster_id != feed->state.id) {
        retry_on_next_endpoint(feed, "the response came from a different etcd cluster");
        return;
    }
    record_response_header(feed, header);
    etcd_feed_record_response(feed, feed->check_sent, header->revision, header->raft_term);
    feed->state.behind = watch_is_behind(feed, result);
    if (!feed->state.behind) {
        feed->delivered_revision = header->revision;
        feed->state.complete_at = feed->check_sent;
    }
    source_arm_in(feed->timer, feed->state.behind ? BEHIND_MS : feed->spec.check_ms);
}

static struct etcd_options request_options(const struct etcd_feed *feed)
{
    return (struct etcd_options){ .timeout_ms = feed->spec.timeout_ms,
                                  .endpoint = feed->state.endpoint };
}

static void start_revision_check(struct etcd_feed *feed)
{
    struct etcd_range range = { .key = feed->prefix, .prefix = true, .keys_only = true };
    feed->check_sent = clock_mono();
    feed->check =
        etcd_range(feed->spec.etcd, &range, request_options(feed), on_revision_check, feed);
}

/* Discards the table if etcd was replaced or restored to an earlier revision (S6). */
static void reset_if_etcd_replaced(struct etcd_feed *feed, const struct etcd_header *header)
{
    struct etcd_feed_state *state = &feed->state;
    bool other = state->id != 0 && header->cluster_id != 0 && header->cluster_id != state->id;
    if (!other && header->revision >= feed->read_min_revision)
        return;
    etcd_table_done(&state->table);
    state->revision = 0;
    state->term = 0;
    state->id = header->cluster_id;
    if (feed->spec.reset != NULL)
        feed->spec.reset(feed->spec.arg);
}

/* Loads a read of the whole prefix into the table. Returns false if not all keys may have fit. */
static bool load_snapshot(struct etcd_feed *feed, const struct etcd_range_result *result)
{
    struct etcd_table *table = &feed->state.table;
    int64_t revision = result->outcome.header.revision;
    reset_if_etcd_replaced(feed, &result->outcome.header);
    etcd_table_begin_snapshot(table);
    for (size_t kv = 0; kv < result->n_kvs; kv++)
        (void)store_kv_in_table(feed, &result->kvs[kv]);
    (void)etcd_table_end_snapshot(table, revision);
    record_response_header(feed, &result->outcome.header);
    feed->state.complete_revision = revision;
    feed->state.complete_at = feed->read_sent;
    bool complete = !etcd_table_full(table);
    feed->state.loaded = complete;
    feed->spec.changed(feed->spec.arg);
    etcd_table_purge_tombstones(table, revision);
    feed->delivered_revision = feed->purge_revision = revision;
    return complete;
}

static void on_prefix_read(void *arg, const struct etcd_range_result *result)
{
    struct etcd_feed *feed = arg;
    const struct etcd_header *header = &result->outcome.header;
    feed->read = etcd_call_free(feed->read);
    if (result->outcome.code != ERR_OK) {
        retry_on_next_endpoint(feed, result->outcome.error);
        return;
    }
    bool complete = load_snapshot(feed, result);
    etcd_feed_record_response(feed, feed->read_sent, header->revision, header->raft_term);
    if (!complete) {
        /* Keys may be missing, so the table must not be used for decisions. */
        log_debug(
            "etcd: more than %d keys under %s; ignoring the result. Delete the keys that do not belong to this cluster",
            LIMIT_KEYS, feed->prefix);
        source_arm_in(feed->timer, etcd_table_full(&feed->state.table) ? FULL_PAUSE_MS : 0);
        return;
    }
    start_watch(feed, header->revision);
}

static void start_prefix_read(struct etcd_feed *feed)
{
    struct etcd *etcd = feed->spec.etcd;
    if (etcd_endpoint_url(etcd, feed->state.endpoint) == NULL) {
        feed->state.endpoint = etcd_endpoint_current(etcd);
        if (feed->avoid != NULL && feed->state.endpoint == feed->avoid->state.endpoint)
            switch_to_next_endpoint(feed);
    }
    if (feed->state.endpoint == ETCD_ANY) {
        source_arm_in(feed->timer, PAUSE_MS); /* no endpoint is known yet */
        return;
    }
    source_disarm(feed->timer);
    struct etcd_range range = { .key = feed->prefix, .prefix = true };
    feed->read_sent = clock_mono();
    feed->read_min_revision = feed->state.revision;
    feed->read = etcd_range(etcd, &range, request_options(feed), on_prefix_read, feed);
}

/* Removes the tombstones of keys deleted before the previous call. Newer ones are kept, because a
 * response that is still in flight may contain the deleted key. */
static void purge_tombstones(struct etcd_feed *feed)
{
    etcd_table_purge_tombstones(&feed->state.table, feed->purge_revision);
    feed->purge_revision = feed->delivered_revision;
}

static void check_watch_if_due(struct etcd_feed *feed)
{
    struct mono due = mono_add(etcd_watch_last_message_at(feed->watch), feed->spec.check_ms);
    purge_tombstones(feed);
    if (feed->spec.check_only_if_silent && mono_before(loop_now(feed->spec.loop), due))
        source_arm_at(feed->timer, due);
    else if (feed->check == NULL)
        start_revision_check(feed);
}

static void on_feed_timer(void *arg)
{
    struct etcd_feed *feed = arg;
    if (feed->watch == NULL)
        start_prefix_read(feed);
    else if (feed->state.behind)
        retry_on_next_endpoint(feed, "the watch missed a change that a read returned");
    else
        check_watch_if_due(feed);
}

/* --- for callers that send their own requests --- */

void etcd_feed_resync(struct etcd_feed *feed)
{
    feed->state.loaded = false;
    cancel_requests(feed);
    start_prefix_read(feed);
}

static void cancel_rival_reads(struct etcd_feed *feed)
{
    for (size_t endpoint = 0; endpoint < LIMIT_ENDPOINTS; endpoint++)
        feed->rivals[endpoint].call = etcd_call_free(feed->rivals[endpoint].call);
}

static void on_rival_read(void *arg, const struct etcd_range_result *result)
{
    struct rival_read *rival = arg;
    struct etcd_feed *feed = rival->feed;
    rival->call = etcd_call_free(rival->call);
    if (result->outcome.code != ERR_OK)
        return;
    cancel_rival_reads(feed);
    cancel_requests(feed);
    feed->state.endpoint = (int)(rival - feed->rivals);
    etcd_endpoint_prefer(feed->spec.etcd, feed->state.endpoint);
    feed->read_sent = rival->sent;
    feed->read_min_revision = rival->min_revision;
    on_prefix_read(feed, result);
}

void etcd_feed_read_from_any(struct etcd_feed *feed)
{
    const struct etcd_range range = { .key = feed->prefix, .prefix = true };
    for (int endpoint = 0; endpoint < LIMIT_ENDPOINTS; endpoint++) {
        struct rival_read *rival = &feed->rivals[endpoint];
        if (rival->call != NULL || etcd_endpoint_url(feed->spec.etcd, endpoint) == NULL)
            continue;
        const struct etcd_options options = { feed->spec.timeout_ms, endpoint };
        *rival = (struct rival_read){ feed, NULL, clock_mono(), feed->state.revision };
        rival->call = etcd_range(feed->spec.etcd, &range, options, on_rival_read, rival);
    }
}

void etcd_feed_record_response(struct etcd_feed *feed, struct mono sent, int64_t revision,
                               uint64_t term)
{
    struct etcd_feed_state *state = &feed->state;
    if (!state->has_linearizable || mono_before(state->linearizable_at, sent))
        state->linearizable_at = sent;
    state->has_linearizable = true;
    state->last_message_at = clock_mono();
    state->last_seen = clock_wall();
    if (revision > state->revision)
        state->revision = revision;
    if (term > state->term)
        state->term = term;
}

void etcd_feed_record_key(struct etcd_feed *feed, const struct etcd_kv *kv)
{
    if (kv->mod_revision > feed->state.revision)
        feed->state.revision = kv->mod_revision;
    if (etcd_table_put(&feed->state.table, kv))
        feed->spec.changed(feed->spec.arg);
}

void etcd_feed_record_absent(struct etcd_feed *feed, const char *name, int64_t revision)
{
    if (revision > feed->state.revision)
        feed->state.revision = revision;
    if (etcd_table_delete(&feed->state.table, name, revision))
        feed->spec.changed(feed->spec.arg);
}

struct etcd_feed *etcd_feed_new(const struct etcd_feed_spec *spec)
{
    struct etcd_feed *feed = mem_struct(struct etcd_feed);
    feed->spec = *spec;
    feed->prefix = mem_strdup(spec->prefix);
    feed->timer = loop_timer(spec->loop, on_feed_timer, feed);
    feed->state.endpoint = ETCD_ANY;
    start_prefix_read(feed);
    return feed;
}

struct etcd_feed *etcd_feed_free(struct etcd_feed *feed)
{
    if (feed == NULL)
        return NULL;
    cancel_requests(feed);
    cancel_rival_reads(feed);
    source_free(feed->timer);
    etcd_table_done(&feed->state.table);
    free(feed->prefix);
    free(feed);
    return NULL;
}

void etcd_feed_set_timing(struct etcd_feed *feed, int64_t check_ms, int64_t answer_ms)
{
    feed->spec.check_ms = check_ms;
    feed->spec.timeout_ms = answer_ms;
}

void etcd_feed_avoid_endpoint_of(struct etcd_feed *feed, const struct etcd_feed *other)
{
    feed->avoid = other;
    int other_endpoint = other != NULL ? other->state.endpoint : ETCD_ANY;
    if (other_endpoint == ETCD_ANY || feed->state.endpoint != other_endpoint)
        return;
    cancel_requests(feed);
    switch_to_next_endpoint(feed);
    start_prefix_read(feed);
}

const struct etcd_feed_state *etcd_feed_state(const struct etcd_feed *feed)
{
    return &feed->state;
}

struct etcd_table *etcd_feed_table(struct etcd_feed *feed)
{
    return &feed->state.table;
}
