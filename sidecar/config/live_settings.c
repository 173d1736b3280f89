#include "sidecar/config/live_settings.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/platform.h"
#include "cluster/alarm_summary.h"
#include "cluster/keys.h"
#include "settings/methods.h"
#include "settings/repair.h"
#include "settings/slots.h"
#include "sidecar/postgres/conf/client_tls.h"
#include "sidecar/postgres/datadir/paths.h"
#include "json/json.h"

enum {
    /* pseudo revision: the settings are a saved copy, because etcd has no /config */
    SETTINGS_KEPT = -1,
    LIMITED_TTL_S =
        /* Below this ttl, the safety margins under a CPU limit leave a late renewal 250 ms (L2,
         * L3). */
    4,
};

struct live_settings {
    struct live_settings_spec spec;
    struct settings *settings;
    int64_t revision; /* mod_revision of the /config that the settings came from; 0: defaults */
    struct settings_repair repair;    /* the result of validating that /config */
    bool kept_seen;                   /* the data directory's copy has been available */
    bool no_data;                     /* the data directory was empty when it was last inspected */
    bool reloaded;                    /* the local file has changed since the last update */
    char alarm[ALARM_TEXT_MAX];       /* about /config */
    char local_alarm[ALARM_TEXT_MAX]; /* about the local file */
};

/* Reports what the local file says, or lacks, that keeps a setting from being enforced. */
static void set_local_alarm(struct live_settings *live, const struct config *local)
{
    const struct settings *settings = live->settings;
    auto_text struct text problems = text_new(LIMIT_FILE), text = text_new(ALARM_TEXT_MAX - 1);
    if (local->refused != NULL)
        text_add(&problems, local->refused);
    if (settings->synchronous_mode != SYNC_OFF &&
        settings->synchronous_cross_site != CROSS_SITE_ANY &&
        (local->site == NULL || local->site[0] == '\0') && local->postgresql.data_dir != NULL)
        text_add(&problems,
                 "site: not set in the local file, but synchronous_cross_site needs it\n");
    alarm_summarize(
        &text, text_str(&problems),
        "That is not enforced. Correct this member's file, and run \"pgvigilctl reload\"; a setting of bootstrap.dcs also needs \"pgvigilctl edit-config\"");
    if (!text_equal(live->local_alarm, text_str(&text)))
        log_warn_lines("settings", text_str(&problems));
    text_copy(live->local_alarm, sizeof(live->local_alarm), text_str(&text));
}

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
    **ret_live = (struct live_settings){ .spec = *spec, .settings = settings };
    set_local_alarm(*ret_live, local);
    return ERR_OK;
}

struct live_settings *live_settings_free(struct live_settings *live)
{
    if (live == NULL)
        return NULL;
    settings_free(live->settings);
    settings_repair_done(&live->repair);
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
    live->reloaded = true;
}

static void replace_settings(struct live_settings *live, struct settings *settings)
{
    struct settings *former = live->settings;
    live->settings = settings;
    live->spec.changed(live->spec.arg, settings);
    settings_free(former);
}

/* Returns NULL if `text` is not valid JSON. */
static json_t *parse_config(const char *text, const char *source_name)
{
    json_t *config = NULL;
    struct err err;
    if (settings_parse(text, strlen(text), &config, &err) != ERR_OK)
        log_error("settings: cannot read %s: %s", source_name, err.text);
    return config;
}

bool cpu_limit_is_set(const char *path)
{
    auto_text struct text quota = text_new(128);
    return file_read(path, &quota, NULL) == ERR_OK && quota.len > 0 &&
           !text_starts_with(text_str(&quota), "max");
}

static bool is_cpu_limited(const struct live_settings *live, const struct config *local)
{
    return local->cpu_limited || live->spec.cpu_limited;
}

/* Merges /config with the local file, ignoring a local use_slots that contradicts
 * synchronous_mode. */
static enum err_code merge_with_local(const json_t *config, const struct config *local,
                                      struct settings **ret_settings, struct text *warnings,
                                      struct text *problems)
{
    struct err err;
    if (settings_new(config, local, ret_settings, warnings, &err) == ERR_OK)
        return ERR_OK;
    auto_json json_t *tree = json_deep_copy(local->tree);
    const struct config with_slots = { .tree = tree };
    json_object_del(json_object_get(tree, "postgresql"), "use_slots");
    text_addf(problems, "%s (ignoring use_slots in the local file)\n", err.text);
    text_clear(warnings);
    return settings_new(config, &with_slots, ret_settings, warnings, &err);
}

static void set_config_alarm(struct live_settings *live, const char *problems)
{
    auto_text struct text text = text_new(ALARM_TEXT_MAX - 1);
    log_warn_lines("settings", problems);
    alarm_summarize(
        &text, problems,
        platform_is_kubernetes()
            ? "Correct or remove the entry in the Helm value settings or postgresql.parameters"
            : "Correct or remove the entry with \"pgvigilctl edit-config\"");
    text_copy(live->alarm, sizeof(live->alarm), text_str(&text));
}

static void apply_dynamic_config(struct live_settings *live, const struct config *local,
                                 struct settings_repair repair, const char *source_name)
{
    auto_text struct text warnings = text_new(LIMIT_LOG_LINE);
    auto_text struct text problems = text_new(LIMIT_FILE);
    static const char *const sync_modes[] = {
        [SYNC_OFF] = "off", [SYNC_ON] = "on", [SYNC_QUORUM] = "quorum"
    };
    struct settings *settings;
    struct err err;
    settings_repair_done(&live->repair);
    live->repair = repair;
    settings_repair_describe(&repair, &problems);
    if (!repair.guessed && slot_settings_check(repair.usable, repair.usable, &err) != ERR_OK)
        text_addf(&problems, "%s (skipped)\n", err.text);
    enum err_code code = merge_with_local(repair.usable, local, &settings, &warnings, &problems);
    set_config_alarm(live, text_str(&problems));
    if (code != ERR_OK)
        return;
    settings->config = json_incref(repair.known);
    settings->revision = live->revision > 0 ? live->revision : 0;
    log_warn_lines("settings", text_str(&warnings));
    log_info("settings: applied %s: ttl %d s, synchronous_mode %s%s, pause %s", source_name,
             (int)settings->ttl_s, sync_modes[settings->synchronous_mode],
             settings->synchronous_mode_strict ? " (strict)" : "", settings->pause ? "on" : "off");
    if (settings->ttl_s < LIMITED_TTL_S && is_cpu_limited(live, local))
        log_warn("settings: ttl is %d s and the container has a CPU limit; a delayed lease "
                 "renewal can demote the primary. Set ttl to at least 5 s or remove the limit",
                 (int)settings->ttl_s);
    replace_settings(live, settings);
    set_local_alarm(live, local);
}

/* Until a bootstrap has written /config, all settings come from the local file. */
static void apply_local_file(struct live_settings *live, const struct config *local)
{
    auto_json json_t *config = settings_default_config(local);
    auto_text struct text warnings = text_new(LIMIT_LOG_LINE);
    struct settings *settings;
    struct err err;
    if (settings_new(config, local, &settings, &warnings, &err) == ERR_OK)
        replace_settings(live, settings);
    else
        log_error("settings: %s; keeping the previous ones", err.text);
    log_warn_lines("settings", text_str(&warnings));
}

/* True if etcd was recreated without its data while this process was running. */
static bool dcs_lost_its_data(const struct live_settings *live, const struct dcs_view *dcs)
{
    return live->revision > 0 && live->settings->config != NULL && dcs->loaded &&
           dcs->initialize == 0 && !dcs_has_config(dcs);
}

/* Applies /config if it has changed, or if its saved copy in the data directory has just become
 * available, as after a clone, and can replace the values guessed for invalid entries. */
static void apply_config_key(struct live_settings *live, const struct config *local,
                             const struct settings_sources *sources)
{
    bool replaces_guesses = sources->kept != NULL && !live->kept_seen &&
                            (live->repair.guessed || live->repair.known == NULL);
    live->kept_seen = sources->kept != NULL;
    if (sources->key->mod_revision == live->revision && !replaces_guesses)
        return;
    live->revision = sources->key->mod_revision;
    auto_json json_t *config = parse_config(sources->key->value, KEY_CONFIG);
    auto_json json_t *kept = replaces_guesses ? parse_config(sources->kept, DATADIR_DYNAMIC) : NULL;
    struct settings_repair repair;
    settings_repair(config, json_is_object(kept) ? kept : live->repair.known, &repair);
    apply_dynamic_config(live, local, repair, KEY_CONFIG);
}

/* As in Patroni, the data directory's copy is used while etcd has no /config. That includes the
 * first start, because the server may not start without its former settings (wal_level, for its
 * logical slots). */
void live_settings_update(struct live_settings *live, const struct config *local,
                          const struct settings_sources *sources)
{
    const char *source_name = DATADIR_DYNAMIC;
    auto_json json_t *config = NULL;
    if (sources->dir != DATA_DIR_UNKNOWN)
        live->no_data = sources->dir == DATA_DIR_EMPTY;
    if (sources->key != NULL) {
        apply_config_key(live, local, sources);
    } else if (sources->kept != NULL && live->revision == 0) {
        live->revision = SETTINGS_KEPT;
        config = parse_config(sources->kept, source_name);
    } else if (dcs_lost_its_data(live, sources->dcs)) {
        live->revision = SETTINGS_KEPT;
        source_name = "the previous config without pause (etcd lost its data)";
        config = json_copy(live->settings->config);
    } else if (live->reloaded && live->settings->config == NULL) {
        apply_local_file(live, local);
    }
    if (live->reloaded)
        set_local_alarm(live, local);
    live->reloaded = false;
    if (config == NULL)
        return;
    struct settings_repair repair;
    /* These do not survive the loss of etcd's data, without which nobody could end them. */
    (void)json_object_del(config, "pause");
    (void)json_object_del(config, "stopped_members");
    settings_repair(config, live->repair.known, &repair);
    apply_dynamic_config(live, local, repair, source_name);
}

enum err_code live_settings_check_local(const struct live_settings *live,
                                        const struct config *local, struct err *err)
{
    auto_json json_t *config = json_deep_copy(live->repair.usable);
    /* The member ignores a local use_slots that contradicts /config, and reports that. */
    json_object_del(config, "synchronous_mode");
    return settings_check_local(config, local, err);
}

const char *live_settings_alarm(const struct live_settings *live)
{
    return live->alarm[0] != '\0' ? live->alarm : live->local_alarm;
}

struct policy live_settings_policy(const struct live_settings *live, const struct config *local)
{
    const struct settings *settings = live->settings;
    const struct config_scripts *scripts = &local->scripts;
    bool no_leader = methods_work_without_leader(local, &local->postgresql.create_replica_methods);
    return (struct policy){
        .ttl_ms = settings->ttl_s * 1000,
        .short_lease_ms = settings_short_lease_ms(settings->short_lease_s, settings->ttl_s),
        .cpu_limited = is_cpu_limited(live, local),
        .sync_on = settings->synchronous_mode != SYNC_OFF,
        .sync_quorum = settings->synchronous_mode == SYNC_QUORUM,
        .sync_strict = settings->synchronous_mode_strict,
        .sync_count = (int)settings->synchronous_node_count,
        .cross_site = (enum cross_site)settings->synchronous_cross_site,
        .max_lag_on_failover = settings->maximum_lag_on_failover,
        .check_timeline = settings->check_timeline,
        .max_lag_on_syncnode = settings->maximum_lag_on_syncnode,
        .remote_apply = settings->remote_apply,
        /* A clone is harmless during a pause, and brings the leader's last valid settings. */
        .pause = settings->pause && !(live->repair.forced_pause && live->no_data),
        .any_stopped = json_object_size(settings->stopped_members) > 0,
        .stopped = json_true_at(settings->stopped_members, local->name),
        .failsafe = settings->failsafe_mode,
        .bootstrap_by_command = method_bootstraps_by_command(local),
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
        .callbacks = scripts->on_start != NULL || scripts->on_stop != NULL ||
                     scripts->on_restart != NULL || scripts->on_role_change != NULL,
        .before_stop = local->scripts.before_stop != NULL,
        .pooler_pause_ms =
            local->pooler_password != NULL ? settings->pooler_pause_timeout_s * 1000 : 0,
        /* An invalid /config that may describe a standby cluster counts as one (R3). */
        .standby_cluster = settings->standby.active || live->repair.may_be_standby,
        .remote_streams = settings->standby.host[0] != '\0',
        .remote_archive = settings->standby.restore_command != NULL &&
                          settings->standby.restore_command[0] != '\0',
        .remote_restores =
            methods_work_without_leader(local, &settings->standby.create_replica_methods),
        .remote_methods_unknown =
            methods_are_all_unknown(local, &settings->standby.create_replica_methods),
        /* Without a bootstrap section, a replica method that needs no leader replaces initdb. */
        .may_bootstrap = local->bootstrap.tree != NULL || !no_leader,
        .clone_without_leader = no_leader,
    };
}

void live_settings_format_config_key(const struct live_settings *live, const struct config *local,
                                     bool new_cluster, bool new_data, struct text *to)
{
    auto_json json_t *config = new_cluster ? NULL : json_incref(live->settings->config);
    if (config == NULL)
        config = new_data ? client_tls_first_config(local, live->settings)
                          : settings_default_config(local);
    if (new_cluster)
        settings_add_https_default(config, local);
    json_write(to, config);
}
