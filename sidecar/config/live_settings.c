#include "sidecar/config/live_settings.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/log.h"
#include "base/mem.h"
#include "cluster/keys.h"
#include "settings/methods.h"
#include "sidecar/postgres/datadir/place.h"
#include "json/json.h"

enum {
    SETTINGS_KEPT = -1, /* for a revision: of a store that is lost */
    LIMITED_TTL_S =
        4, /* below it the margins of L2 and L3 under a CPU limit leave 250 ms for a late renewal */
};

struct live_settings {
    struct live_settings_spec spec;
    struct settings *settings;
    int64_t revision;     /* mod_revision of the /config that they were made from; 0: defaults */
    bool standby_cluster; /* as the settings say; see use_config for the exception */
    bool role_unknown; /* /config is no JSON, and the settings are still those of bootstrap.dcs */
};

enum err_code live_settings_new(const struct live_settings_spec *spec, const struct config *local,
                                struct live_settings **ret_live, struct err *err)
{
    auto_json json_t *first = settings_default_config(local);
    auto_text struct text warnings = text_new(LIMIT_LOG_LINE);
    struct settings *settings;
    enum err_code code = settings_new(first, local, &settings, &warnings, err);
    if (code != ERR_OK)
        return code;
    log_warn_lines("settings", text_str(&warnings));
    *ret_live = mem_struct(struct live_settings);
    **ret_live = (struct live_settings){ .spec = *spec,
                                         .settings = settings,
                                         .standby_cluster = settings->standby.active };
    return ERR_OK;
}

struct live_settings *live_settings_free(struct live_settings *live)
{
    if (live == NULL)
        return NULL;
    settings_free(live->settings);
    free(live);
    return NULL;
}

const struct settings *live_settings_get(const struct live_settings *live)
{
    return live->settings;
}

void live_settings_invalidate(struct live_settings *live)
{
    live->revision = 0;
}

static void use_settings(struct live_settings *live, struct settings *settings)
{
    struct settings *former = live->settings;
    live->settings = settings;
    live->standby_cluster = settings->standby.active;
    live->role_unknown = false;
    live->spec.changed(live->spec.arg, settings);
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

static bool is_cpu_limited(const struct live_settings *live, const struct config *local)
{
    return local->cpu_limited || live->spec.cpu_limited;
}

/* A bad one leaves the former settings in force, and says so once for each version of it. */
static void use_config(struct live_settings *live, const struct config *local, json_t *config,
                       const char *what)
{
    auto_text struct text warnings = text_new(LIMIT_LOG_LINE);
    static const char *const sync_modes[] = {
        [SYNC_OFF] = "off", [SYNC_ON] = "on", [SYNC_QUORUM] = "quorum"
    };
    struct settings *settings;
    struct err err;
    if (settings_new(config, local, &settings, &warnings, &err) != ERR_OK) {
        log_error("settings: %s; keeping the previous settings", err.text);
        /* R3: those are from bootstrap.dcs, and the cluster may have changed its role since. */
        if (live->settings->config == NULL)
            live->standby_cluster = standby_cluster_is_set(config);
        return;
    }
    settings->config = json_incref(config);
    log_warn_lines("settings", text_str(&warnings));
    log_info("settings: applied %s: ttl %d s, synchronous_mode %s%s, pause %s", what,
             (int)settings->ttl_s, sync_modes[settings->synchronous_mode],
             settings->synchronous_mode_strict ? " (strict)" : "", settings->pause ? "on" : "off");
    if (settings->ttl_s < LIMITED_TTL_S && is_cpu_limited(live, local))
        log_warn("settings: ttl is %d s and the container has a CPU limit; a delayed lease "
                 "renewal can demote the primary. Set ttl to at least 5 s or remove the limit",
                 (int)settings->ttl_s);
    use_settings(live, settings);
}

/* R3: the data directory's copy is newer than bootstrap.dcs. */
static void take_kept_role(struct live_settings *live, const char *kept)
{
    if (!live->role_unknown || kept == NULL)
        return;
    auto_json json_t *config = parse_config(kept, DATADIR_DYNAMIC);
    live->role_unknown = false;
    if (config != NULL)
        live->standby_cluster = standby_cluster_is_set(config);
}

/* etcd was made anew under a running process. */
static bool store_is_lost(const struct live_settings *live, const struct store_view *store)
{
    return live->revision > 0 && live->settings->config != NULL && store->loaded &&
           store->initialize == 0 && !store->config_exists;
}

/* patroni-compat 1.1: the data directory's copy is "used when DCS has no /config", from the first start on: without
 * what it had (wal_level, for its logical slots) the server may not start. */
void live_settings_update(struct live_settings *live, const struct config *local,
                          const struct settings_sources *sources)
{
    const struct cluster_key *key = sources->key;
    const char *kept = sources->kept;
    const char *what = KEY_CONFIG;
    auto_json json_t *config = NULL;
    take_kept_role(live, kept);
    if (key != NULL) {
        if (key->mod_revision == live->revision)
            return;
        live->revision = key->mod_revision;
        config = parse_config(key->value, what);
        live->role_unknown = config == NULL && live->settings->config == NULL;
        take_kept_role(live, kept);
    } else if (kept != NULL && live->revision == 0) {
        live->revision = SETTINGS_KEPT;
        what = DATADIR_DYNAMIC;
        config = parse_config(kept, what);
    } else if (store_is_lost(live, sources->store)) {
        live->revision = SETTINGS_KEPT;
        what = "the previous config without pause (etcd lost its data)";
        config = json_copy(live->settings->config);
    }
    if (config == NULL)
        return;
    if (live->revision == SETTINGS_KEPT) /* a pause went with its store */
        (void)json_object_del(config, "pause");
    use_config(live, local, config, what);
}

struct policy live_settings_policy(const struct live_settings *live, const struct config *local)
{
    const struct settings *settings = live->settings;
    bool no_leader = methods_work_without_leader(local, &local->postgresql.create_replica_methods);
    return (struct policy){
        .ttl_ms = settings->ttl_s * 1000,
        .cpu_limited = is_cpu_limited(live, local),
        .sync_on = settings->synchronous_mode != SYNC_OFF,
        .sync_quorum = settings->synchronous_mode == SYNC_QUORUM,
        .sync_strict = settings->synchronous_mode_strict,
        .sync_count = (int)settings->synchronous_node_count,
        .max_lag_on_failover = settings->maximum_lag_on_failover,
        .max_lag_on_syncnode = settings->maximum_lag_on_syncnode,
        .remote_apply = settings->remote_apply,
        .pause = settings->pause,
        .failsafe = settings->failsafe_mode,
        .use_rewind = settings->use_pg_rewind,
        .clone_on_divergence = settings->clone_on_divergence,
        .clone_on_rewind_failure = settings->clone_on_rewind_failure,
        .auto_reclone = settings->auto_reclone,
        .primary_start_timeout_ms = settings->primary_start_timeout_s * 1000,
        .primary_stop_timeout_ms = settings->primary_stop_timeout_s * 1000,
        .stall_timeout_ms = settings->primary_stall_timeout_s < 0
                                ? settings->ttl_s * 3000
                                : settings->primary_stall_timeout_s * 1000,
        .pre_promote = local->scripts.pre_promote != NULL,
        .before_stop = local->scripts.before_stop != NULL,
        .pooler_pause_ms =
            local->pooler_password != NULL ? settings->pooler_pause_timeout_s * 1000 : 0,
        .standby_cluster = live->standby_cluster,
        .remote_streams = settings->standby.host[0] != '\0',
        .remote_archive = settings->standby.restore_command != NULL &&
                          settings->standby.restore_command[0] != '\0',
        /* Without a bootstrap section, such a method is where the data are meant to come from. */
        .may_bootstrap = local->bootstrap.tree != NULL || !no_leader,
        .clone_without_leader = no_leader,
    };
}

void live_settings_write(const struct live_settings *live, const struct config *local,
                         bool new_cluster, struct text *to)
{
    auto_json json_t *config = new_cluster ? NULL : json_incref(live->settings->config);
    if (config == NULL)
        config = settings_default_config(local);
    json_write(to, config);
}
