#include "controller/dcs/dcs.h"

#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "cluster/keys.h"
#include "cluster/member_json.h"
#include "cluster/sync_state_json.h"
#include "cluster/upgrade_json.h"
#include "controller/dcs/config.h"
#include "etcd/feed.h"
#include "settings/repair.h"
#include "json/json.h"

enum {
    FEEDS = 2,
    CHECK_MS =
        1400, /* each check costs etcd a round of raft; the other feed covers for a lost one */
    ANSWER_MS = 500,
    CURRENT_MS = 2000,
    WRITE_MS = 5000,
};

struct dcs {
    struct dcs_spec spec;
    struct etcd_feed *feeds[FEEDS];
    struct source *changed;
    struct cluster_view view; /* the fields that depend only on the keys, not on time */
};

static struct etcd_feed *newest_feed(const struct dcs *dcs)
{
    struct etcd_feed *best = NULL;
    for (int i = 0; i < FEEDS; i++) {
        const struct etcd_feed_state *state = etcd_feed_state(dcs->feeds[i]);
        if (state->loaded &&
            (best == NULL || state->complete_revision > etcd_feed_state(best)->complete_revision))
            best = dcs->feeds[i];
    }
    return best;
}

static bool has_recent_linearizable_read(const struct dcs *dcs, struct mono now)
{
    for (int i = 0; i < FEEDS; i++) {
        const struct etcd_feed_state *state = etcd_feed_state(dcs->feeds[i]);
        if (state->loaded && state->has_linearizable &&
            mono_diff(now, state->linearizable_at) <= CURRENT_MS)
            return true;
    }
    return false;
}

bool dcs_has_changes_until(const struct dcs *dcs, struct mono at)
{
    for (int i = 0; i < FEEDS; i++) {
        const struct etcd_feed_state *state = etcd_feed_state(dcs->feeds[i]);
        if (state->loaded && mono_before(at, state->complete_at))
            return true;
    }
    return false;
}

/* ---- parsing the keys ------------------------------------------------------------------------ */

static void warn_unparsable(struct etcd_entry *entry, const struct err *err)
{
    if (!entry->error_logged)
        log_warn("etcd: could not parse key %s: %s; treating it as absent", entry->name, err->text);
    entry->error_logged = true;
}

static void read_members(struct etcd_table *table, struct cluster_view *view)
{
    struct etcd_entry *entry = NULL;
    while ((entry = etcd_table_next(table, KEY_MEMBERS, entry ? entry->name : "")) != NULL) {
        const char *name = entry->name + strlen(KEY_MEMBERS);
        struct err err;
        if (view->n_members == LIMIT_MEMBERS && strcmp(name, view->leader) != 0)
            continue; /* the members report this with the alarm limit-exceeded */
        if (view->n_members == LIMIT_MEMBERS)
            view->n_members--; /* make room for the leader, which routing depends on */
        if (member_from_json(name, entry->value, entry->len, &view->members[view->n_members],
                             &err) == ERR_OK)
            view->n_members++;
        else
            warn_unparsable(entry, &err);
        auto_json json_t *key = json_parse_or_null(entry->value, entry->len);
        if (json_true_at(key, MEMBER_LAGS))
            names_add(&view->lagging, name);
    }
}

static void read_config(struct etcd_table *table, struct cluster_view *view)
{
    const struct etcd_entry *entry = etcd_table_find(table, KEY_CONFIG);
    auto_json json_t *config = NULL;
    view->configured = entry != NULL;
    if (view->configured)
        (void)settings_parse(entry->value, entry->len, &config, NULL);
    dcs_read_config(config, view);
}

static void read_last_leader(struct etcd_table *table, struct cluster_view *view)
{
    const struct etcd_entry *entry = etcd_table_find(table, KEY_RELEASE);
    auto_json json_t *record = entry != NULL ? json_parse_or_null(entry->value, entry->len) : NULL;
    (void)text_copy(view->last_leader, sizeof(view->last_leader),
                    json_string_or_empty(record, "name"));
}

static void read_sync(struct etcd_table *table, struct cluster_view *view)
{
    struct etcd_entry *entry = etcd_table_find(table, KEY_SYNC);
    struct err err;
    if (entry != NULL && sync_state_from_json(entry->value, entry->len, entry->mod_revision,
                                              &view->sync, &err) != ERR_OK)
        warn_unparsable(entry, &err);
}

static void on_keys_changed(void *arg)
{
    struct dcs *dcs = arg;
    struct etcd_feed *feed = newest_feed(dcs);
    if (feed == NULL)
        return;
    struct etcd_table *table = etcd_feed_table(feed);
    struct cluster_view view = { .sync_count = dcs->view.sync_count };
    const struct etcd_entry *leader = etcd_table_find(table, KEY_LEADER);
    if (leader != NULL)
        (void)text_copy(view.leader, sizeof(view.leader), leader->value);
    const struct etcd_entry *upgrade = etcd_table_find(table, KEY_UPGRADE);
    if (upgrade != NULL)
        view.upgrade = upgrade_from_json(upgrade->value, upgrade->mod_revision);
    read_members(table, &view);
    read_config(table, &view);
    read_sync(table, &view);
    read_last_leader(table, &view);
    dcs->view = view;
    source_trigger(dcs->changed);
}

void dcs_fill_cluster_view(struct dcs *dcs, struct mono now, struct cluster_view *ret_view)
{
    *ret_view = dcs->view;
    ret_view->known = has_recent_linearizable_read(dcs, now);
}

const struct etcd_entry *dcs_get(const struct dcs *dcs, const char *name)
{
    struct etcd_feed *feed = newest_feed(dcs);
    return feed != NULL ? etcd_table_find(etcd_feed_table(feed), name) : NULL;
}

json_t *dcs_get_json(const struct dcs *dcs, const char *prefix, const char *name)
{
    auto_text struct text key = text_newf(LIMIT_PATH, "%s%s", prefix, name);
    const struct etcd_entry *entry = dcs_get(dcs, text_str(&key));
    return entry != NULL ? json_parse_or_null(entry->value, entry->len) : NULL;
}

const struct etcd_entry *dcs_next(const struct dcs *dcs, const char *prefix, const char *after)
{
    struct etcd_feed *feed = newest_feed(dcs);
    return feed != NULL ? etcd_table_next(etcd_feed_table(feed), prefix, after) : NULL;
}

int64_t dcs_revision(const struct dcs *dcs, const char *name)
{
    const struct etcd_entry *entry = dcs_get(dcs, name);
    return entry != NULL ? entry->mod_revision : 0;
}

struct etcd_call *dcs_put(const struct dcs *dcs, const char *name, const json_t *value,
                          etcd_write_fn *done, void *arg)
{
    auto_text struct text text = json_to_text(value, LIMIT_API_BODY);
    auto_text struct text key = text_newf(LIMIT_PATH, "%s%s", dcs->spec.prefix, name);
    const struct etcd_put put = { .key = text_str(&key),
                                  .value = text_str(&text),
                                  .value_len = text.len };
    const struct etcd_options options = { .timeout_ms = WRITE_MS, .endpoint = ETCD_ANY };
    return etcd_put(dcs->spec.etcd, &put, options, done, arg);
}

struct etcd_call *dcs_replace(const struct dcs *dcs, const char *name, const json_t *value,
                              etcd_txn_fn *done, void *arg)
{
    auto_text struct text text = json_to_text(value, LIMIT_API_BODY);
    auto_text struct text key = text_newf(LIMIT_PATH, "%s%s", dcs->spec.prefix, name);
    const struct etcd_put put = { .key = text_str(&key),
                                  .value = text_str(&text),
                                  .value_len = text.len };
    const struct etcd_options options = { .timeout_ms = WRITE_MS, .endpoint = ETCD_ANY };
    struct etcd_txn *txn = etcd_txn_new();
    etcd_txn_compare(txn, put.key, ETCD_MOD_REVISION, ETCD_EQUAL, dcs_revision(dcs, name));
    etcd_txn_put(txn, ETCD_THEN, &put);
    struct etcd_call *call = etcd_txn_send(dcs->spec.etcd, txn, options, done, arg);
    etcd_txn_free(txn);
    return call;
}

/* ---- setup and teardown ---------------------------------------------------------------------- */

struct dcs *dcs_new(const struct dcs_spec *spec)
{
    struct dcs *dcs = mem_struct(struct dcs);
    dcs->spec = *spec;
    dcs->view.ttl_ms = 10000;
    dcs->changed = loop_defer(spec->loop, spec->changed, spec->arg);
    const struct etcd_feed_spec feed = {
        .loop = spec->loop,
        .etcd = spec->etcd,
        .prefix = spec->prefix,
        .check_ms = CHECK_MS,
        .timeout_ms = ANSWER_MS,
        .changed = on_keys_changed,
        .arg = dcs,
    };
    for (int i = 0; i < FEEDS; i++)
        dcs->feeds[i] = etcd_feed_new(&feed);
    etcd_feed_avoid_endpoint_of(dcs->feeds[1], dcs->feeds[0]);
    etcd_feed_avoid_endpoint_of(dcs->feeds[0], dcs->feeds[1]);
    return dcs;
}

struct etcd *dcs_etcd(const struct dcs *dcs)
{
    return dcs->spec.etcd;
}

struct dcs *dcs_free(struct dcs *dcs)
{
    if (dcs == NULL)
        return NULL;
    for (int i = 0; i < FEEDS; i++)
        etcd_feed_free(dcs->feeds[i]);
    source_free(dcs->changed);
    free(dcs);
    return NULL;
}
