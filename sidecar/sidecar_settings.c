/* The settings of the store, and what other parts ask the sidecar for: the policy of the view, what
 * /sync has confirmed (S7), the first `config`. */
#include <jansson.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/clean.h"
#include "base/log.h"
#include "cluster/claims_json.h"
#include "cluster/history.h"
#include "sidecar/core/sync.h"
#include "sidecar/postgres/place.h"
#include "sidecar/sidecar_internal.h"
#include "json/json.h"

enum {
    SETTINGS_KEPT = -1, /* for a revision: of a store that is lost */
    LIMITED_TTL_S =
        4, /* below it the margins of L2 and L3 under a CPU limit leave 250 ms for a late renewal */
};

static void use_settings(struct sidecar *sidecar, struct settings *settings)
{
    struct settings *former = sidecar->settings;
    sidecar->settings = settings;
    if (sidecar->postgres != NULL)
        postgres_settings_changed(sidecar->postgres, settings);
    if (sidecar->keeper != NULL)
        lease_keeper_set_ttl(sidecar->keeper, settings->ttl_s * 1000);
    if (sidecar->cluster != NULL)
        cluster_set_ttl(sidecar->cluster, settings->ttl_s * 1000);
    settings_free(former);
}

/* NULL: it is no JSON, which is said. */
static json_t *parse_config(const char *text, const char *what)
{
    json_t *config = NULL;
    struct err err;
    if (json_parse(text, strlen(text), what, &config, &err) != ERR_OK)
        log_error("settings: %s; keeping the previous settings", err.text);
    return config;
}

/* What Patroni has left: that one word must not cost all the other settings. New reference. */
static json_t *without_quorum(json_t *config)
{
    const char *mode = json_string_value(json_object_get(config, "synchronous_mode"));
    if (mode == NULL || strcasecmp(mode, "quorum") != 0)
        return json_incref(config);
    log_warn("settings: synchronous_mode \"quorum\" is not implemented; using \"on\"");
    json_t *copy = json_copy(config);
    json_object_set_new(copy, "synchronous_mode", json_true());
    return copy;
}

static bool is_cpu_limited(const struct sidecar *sidecar)
{
    return sidecar->config->cpu_limited || sidecar->options.cpu_limited;
}

/* A bad one leaves the former settings in force, and says so once for each version of it. */
static void use_config(struct sidecar *sidecar, json_t *config, const char *what)
{
    auto_text struct text warnings = text_new(LIMIT_LOG_LINE);
    auto_json json_t *built = without_quorum(config);
    struct settings *settings;
    struct err err;
    if (settings_new(built, sidecar->config, &settings, &warnings, &err) != ERR_OK) {
        log_error("settings: %s; keeping the previous settings", err.text);
        return;
    }
    settings->config = json_incref(config);
    log_warn_lines("settings", text_str(&warnings));
    log_info("settings: applied %s: ttl %d s, synchronous_mode %s%s, pause %s", what,
             (int)settings->ttl_s, settings->synchronous_mode == SYNC_ON ? "on" : "off",
             settings->synchronous_mode_strict ? " (strict)" : "", settings->pause ? "on" : "off");
    if (sidecar_follows_elsewhere(settings))
        log_error("settings: standby_cluster is not implemented; no member becomes leader while "
                  "it is set. Remove it with \"pgvigilctl edit-config\"");
    if (settings->ttl_s < LIMITED_TTL_S && is_cpu_limited(sidecar))
        log_warn("settings: ttl is %d s and the container has a CPU limit; a delayed lease "
                 "renewal can demote the primary. Set ttl to at least 5 s or remove the limit",
                 (int)settings->ttl_s);
    use_settings(sidecar, settings);
}

bool sidecar_follows_elsewhere(const struct settings *settings)
{
    return json_object_size(json_object_get(settings->config, "standby_cluster")) > 0;
}

/* etcd was made anew under a running process. */
static bool store_is_lost(const struct sidecar *sidecar)
{
    const struct store_view *store = &sidecar->view->store;
    return sidecar->settings_revision > 0 && sidecar->settings->config != NULL && store->loaded &&
           store->initialize == 0 && !store->config_exists;
}

/* patroni-compat 1.1: the data directory's copy is "used when DCS has no /config", from the first start on: without
 * what it had (wal_level, for its logical slots) the server may not start. */
void sidecar_read_settings(struct sidecar *sidecar)
{
    struct cluster_key key;
    const char *kept = sidecar->postgres != NULL ? postgres_kept_config(sidecar->postgres) : NULL;
    const char *what = "config";
    auto_json json_t *config = NULL;
    if (sidecar->cluster != NULL && cluster_get(sidecar->cluster, "config", &key)) {
        if (key.mod_revision == sidecar->settings_revision)
            return;
        sidecar->settings_revision = key.mod_revision;
        config = parse_config(key.value, what);
    } else if (kept != NULL && sidecar->settings_revision == 0) {
        sidecar->settings_revision = SETTINGS_KEPT;
        what = DATADIR_DYNAMIC;
        config = parse_config(kept, what);
    } else if (store_is_lost(sidecar)) {
        sidecar->settings_revision = SETTINGS_KEPT;
        what = "the previous config without pause (etcd lost its data)";
        config = json_copy(sidecar->settings->config);
    }
    if (config == NULL)
        return;
    if (sidecar->settings_revision == SETTINGS_KEPT) /* a pause went with its store */
        (void)json_object_del(config, "pause");
    use_config(sidecar, config, what);
}

struct policy sidecar_policy(const struct sidecar *sidecar)
{
    const struct settings *settings = sidecar->settings;
    return (struct policy){
        .ttl_ms = settings->ttl_s * 1000,
        .cpu_limited = is_cpu_limited(sidecar),
        .sync_on = settings->synchronous_mode == SYNC_ON,
        .sync_strict = settings->synchronous_mode_strict,
        .sync_count = (int)settings->synchronous_node_count,
        .max_lag_on_failover = settings->maximum_lag_on_failover,
        .max_lag_on_syncnode = settings->maximum_lag_on_syncnode,
        .pause = settings->pause,
        .failsafe = settings->failsafe_mode,
        .use_rewind = settings->use_pg_rewind,
        .clone_on_divergence = settings->clone_on_divergence,
        .clone_on_rewind_failure = settings->clone_on_rewind_failure,
        .auto_reclone = settings->auto_reclone,
        .primary_start_timeout_ms = settings->primary_start_timeout_s * 1000,
        .may_bootstrap = true,
    };
}

/* --- S7 --- */

void sidecar_note_boundary(struct sidecar *sidecar)
{
    lsn_t boundary = postgres_facts(sidecar->postgres)->boundary;
    struct boundaries *kept = &sidecar->boundaries;
    if (boundary == LSN_NONE || (kept->n > 0 && kept->at[kept->n - 1] == boundary))
        return;
    if (kept->n > 0 && boundary < kept->at[kept->n - 1])
        kept->n = 0; /* another history */
    if (kept->n == BOUNDARIES) {
        memmove(&kept->at[0], &kept->at[1], (BOUNDARIES - 1) * sizeof(kept->at[0]));
        kept->n--;
    }
    kept->at[kept->n++] = boundary;
}

static lsn_t boundary_before(const struct boundaries *kept, lsn_t lsn)
{
    for (size_t i = kept->n; i > 0; i--)
        if (kept->at[i - 1] <= lsn)
            return kept->at[i - 1];
    return LSN_NONE;
}

/* "With each renewal the leader publishes the lowest flush position confirmed by /sync: timeline
 * history and LSN at a record's boundary." */
bool sidecar_confirmed(void *arg, struct text *value, int64_t *ret_sync_revision)
{
    struct sidecar *sidecar = arg;
    const struct view *view = sidecar->view;
    if (!view_is_primary(view) || view->pg.state != PG_UP || !view_self_leads(view))
        return false;
    lsn_t lsn = boundary_before(&sidecar->boundaries, sync_confirmed(view));
    bool same_timeline =
        view->store.confirmed_exists && timeline_equal(&view->store.confirmed, &view->pg.timeline);
    if (lsn == LSN_NONE || (same_timeline && lsn <= view->store.confirmed_lsn))
        return false;
    confirmed_write(value, &view->pg.timeline, lsn);
    *ret_sync_revision = view->store.sync.mod_revision;
    return true;
}

/* --- texts for steps --- */

/* patroni-compat 1.1: "a leader that finds no /config writes the cached one back"; a cluster that is just being
 * made has none. */
bool sidecar_first_config(void *arg, struct text *to)
{
    struct sidecar *sidecar = arg;
    bool is_new = run_action(&sidecar->machine.run) == ACT_BOOTSTRAP;
    auto_json json_t *config = is_new ? NULL : json_incref(sidecar->settings->config);
    if (config == NULL)
        config = settings_default_config(sidecar->config);
    json_write(to, config);
    return true;
}

/* The key /history: the timelines of the running primary, with times and leaders that are known. */
bool sidecar_history(void *arg, struct text *to)
{
    struct sidecar *sidecar = arg;
    const struct timeline *timeline = &sidecar->view->pg.timeline;
    struct history *history = calloc(2, sizeof(*history));
    if (history == NULL)
        abort();
    struct history *old = history + 1;
    for (uint32_t i = 0; i < timeline->n; i++) {
        struct history_entry *entry = &history->entries[history->n++];
        entry->tli = timeline->entries[i].tli;
        entry->lsn = timeline->entries[i].switch_at;
        (void)text_copy(entry->reason, sizeof(entry->reason), "no recovery target specified");
    }
    struct cluster_key key;
    if (cluster_get(sidecar->cluster, "history", &key))
        (void)history_from_json(key.value, key.len, old, NULL);
    char at[CLOCK_ISO_MAX];
    history_merge(history, old, clock_iso(clock_wall(), at), sidecar->config->name);
    auto_json json_t *json =
        history_to_json(history, (size_t)sidecar->settings->max_timelines_history);
    json_write(to, json);
    free(history);
    return true;
}
