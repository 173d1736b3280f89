#include "controller/members/values.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/clean.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "cluster/failover.h"
#include "cluster/keys.h"
#include "cluster/rest.h"
#include "controller/core/recovery.h"
#include "controller/core/site_role.h"
#include "controller/kube/watch.h"
#include "controller/members/restore_origin.h"
#include "etcd/table.h"
#include "settings/settings.h"
#include "settings/yaml.h"

enum {
    RETRY_MS = 3000,
    REFUSED_MS = 60000, /* retry delay for rejected settings; changed ones are sent at once */
    PATCH_MS = 10000,
    PROPAGATION_MS =
        5000, /* for a member that does not confirm new settings, such as a stopped one */
};

/* SITE_RECORD_PROMOTING in pgvigil/values. Its value is null, so that no release copies it into a
 * patch. */
#define PROMOTING_MARK "pgvigil_promoting"

struct values {
    struct values_spec spec;
    const struct dcs *dcs;
    struct kube_object map;
    json_t *sent; /* values sent to /config but not yet saved in pgvigil/values, or NULL */
    json_t *now;  /* the settings in the ConfigMap; NULL if it is absent or was never valid */
    struct source *timer;
    struct http_call *call;
    struct etcd_call *write;
    bool must_revoke;           /* a member may still hold a patch that nobody waits for */
    struct mono revoke_at;      /* the earliest next attempt */
    struct mono written_at;     /* when `call` or `write` last ended */
    char revision[LIMIT_LABEL]; /* the ConfigMap's annotation pgvigil/revision, or "" */
    struct mono since;          /* when `now` was first seen in /config; 0 if it is not there */
    bool patched;               /* a patch for `now` has succeeded */
    struct wall modified;
    json_t *owner;
    enum tls_mode tls_mode;
    struct restore_origin *origin;
    bool promotes; /* standbyCluster.enabled is false, and not merely absent */
    bool restore_reported, source_reported, omission_reported, promotion_reported;
    unsigned failures; /* consecutive failed patches */
};

json_t *values_build_merge_patch(const json_t *before, const json_t *now)
{
    json_t *patch = json_object();
    const char *key;
    json_t *value;
    json_object_foreach ((json_t *)(uintptr_t)before, key, value) {
        if (json_object_get(now, key) != NULL || json_is_null(value))
            continue;
        /* Remove only the keys that the values had in a mapping; an administrator may have added
         * more. */
        json_object_set_new(patch, key,
                            json_is_object(value) ? values_build_merge_patch(value, NULL)
                                                  : json_null());
    }
    json_object_foreach ((json_t *)(uintptr_t)now, key, value) {
        const json_t *old = json_object_get(before, key);
        if (json_is_object(value) && json_is_object(old))
            json_object_set_new(patch, key, values_build_merge_patch(old, value));
        else
            json_object_set(patch, key, value);
    }
    return patch;
}

/* Sets each slot that left the values to null, because one without attributes would be a physical
 * slot. No null is sent for a slot that /config lacks, because that could declare it. */
void values_remove_slots(json_t *patch, const json_t *now, const json_t *config)
{
    json_t *slots = json_copy(json_object_get(patch, "slots")); /* `now` may share the original */
    const char *name;
    json_t *entry;
    void *next;
    json_object_foreach_safe (slots, next, name, entry) {
        const json_t *wanted = json_object_get(json_object_get(now, "slots"), name);
        if (wanted != NULL && !json_is_null(wanted))
            continue;
        if (json_object_get(json_object_get(config, "slots"), name) != NULL)
            json_object_set_new(slots, name, json_null());
        else
            json_object_del(slots, name);
    }
    if (slots != NULL)
        json_object_set_new(patch, "slots", slots);
}

enum site_wish values_site_wish(const json_t *now, bool promotes)
{
    if (standby_cluster_is_set(now))
        return SITE_WISH_STANDBY;
    return promotes || json_is_null(json_object_get(now, "standby_cluster")) ? SITE_WISH_PRIMARY
                                                                             : SITE_WISH_NONE;
}

enum site_record values_site_record(const json_t *applied)
{
    if (json_object_get(applied, PROMOTING_MARK) != NULL)
        return SITE_RECORD_PROMOTING;
    return standby_cluster_is_set(applied) ? SITE_RECORD_STANDBY : SITE_RECORD_PRIMARY;
}

static json_t *parameters_of(const json_t *settings)
{
    return json_object_get(json_object_get(settings, "postgresql"), "parameters");
}

json_t *values_build_applied_json(const json_t *before, const json_t *now, const json_t *config)
{
    json_t *recorded = json_deep_copy(now);
    json_t *parameters = parameters_of(recorded);
    const char *name;
    json_t *value;
    json_object_foreach (parameters_of(before), name, value) {
        (void)value;
        if (json_object_get(parameters, name) == NULL &&
            json_object_get(parameters_of(config), name) == NULL)
            json_object_set_new(parameters, name, json_null());
    }
    return recorded;
}

bool values_cause_restart(const json_t *recorded, const json_t *reason)
{
    const char *name, *waiting;
    json_t *value, *more;
    json_object_foreach (parameters_of(recorded), name, value)
        json_object_foreach ((json_t *)(uintptr_t)reason, waiting, more)
            if (strcasecmp(name, waiting) == 0)
                return true;
    return false;
}

/* ---- the ConfigMap --------------------------------------------------------------------------- */

static enum tls_mode tls_mode_of(const json_t *object)
{
    return tls_mode_from_name(
        json_string_at(json_at_path(object, "metadata.annotations"), "pgvigil/tls"));
}

enum tls_mode values_tls_mode(const struct values *values)
{
    return values->tls_mode;
}

static struct wall modification_time(const json_t *object)
{
    struct wall latest = { 0 }, time;
    size_t at;
    const json_t *entry;
    json_array_foreach (json_object_get(json_object_get(object, "metadata"), "managedFields"), at,
                        entry) {
        const char *text = json_string_at(entry, "time");
        if (text != NULL && iso_parse(text, &time) == ISO_OK && time.ms > latest.ms)
            latest = time;
    }
    return latest;
}

struct wall values_modification_time(const struct values *values)
{
    return values->modified;
}

const json_t *values_owner_reference(const struct values *values)
{
    return values->owner;
}

static void give_up_patch(struct values *values)
{
    values->must_revoke |= values->call != NULL;
    values->call = http_call_free(values->call);
}

static void on_config_map(void *arg, const json_t *object)
{
    struct values *values = arg;
    json_decref(values->owner);
    values->owner = json_pack("{s:s,s:s,s:O,s:O,s:b}", "apiVersion", "v1", "kind", "ConfigMap",
                              "name", json_at_path(object, "metadata.name"), "uid",
                              json_at_path(object, "metadata.uid"), "controller", 1);
    restore_origin_set_installation(values->origin, json_string_at(values->owner, "uid"));
    if (object == NULL) { /* an uninstall removes nothing from /config */
        json_decref(take(values->now));
        give_up_patch(values);
        return;
    }
    /* Settings that need TLS use a separate key, because older controllers would apply them before
     * TLS is on. */
    const char *key = tls_mode_of(object) == TLS_MODE_HTTPS ? "config-tls.yml" : "config.yml";
    const json_t *text = json_object_get(json_object_get(object, "data"), key);
    const char *yaml = json_string_value(text);
    json_t *tree = NULL;
    struct err err;
    if (yaml == NULL || yaml_parse(yaml, strlen(yaml), key, &tree, &err) != ERR_OK ||
        !json_is_object(tree)) {
        log_warn("settings: could not parse %s in the ConfigMap: %s; keeping the current settings",
                 key, yaml == NULL || tree != NULL ? "expected a mapping" : err.text);
        json_decref(tree);
        return;
    }
    bool promotes = json_at_path(object, "metadata.annotations.pgvigil/promote") != NULL;
    if (!json_equal(values->now, tree) || promotes != values->promotes)
        give_up_patch(values);
    if (!json_equal(values->now, tree)) {
        source_disarm(values->timer);
        values->patched = false;
        values->since = (struct mono){ 0 };
    }
    (void)text_copy(values->revision, sizeof(values->revision),
                    json_text_at_path(object, "metadata.annotations.pgvigil/revision"));
    values->tls_mode = tls_mode_of(object);
    restore_origin_read_values(values->origin, object);
    values->promotes = promotes;
    values->modified = modification_time(object);
    json_decref(values->now);
    values->now = tree;
    values->spec.changed(values->spec.arg);
}

/* ---- applying the settings ------------------------------------------------------------------- */

static void add_warning_event(const struct values *values, const char *reason, const char *message)
{
    const struct kube_event_text event = { .reason = reason, .message = message, .warning = true };
    if (values->spec.events != NULL)
        kube_events_add(values->spec.events, &event);
}

/* `message` is NULL while there is nothing to report. */
static void warn_once(const struct values *values, bool *reported, const char *reason,
                      const char *message)
{
    if (message != NULL && !*reported) {
        log_with(LOG_LEVEL_WARN, (struct log_fields){ .event = reason }, "settings: %s", message);
        add_warning_event(values, reason, message);
    }
    *reported = message != NULL;
}

static void on_config_patched(void *arg, const struct http_result *result)
{
    struct values *values = arg;
    struct err err;
    values->call = http_call_free(values->call);
    values->written_at = clock_mono();
    enum err_code code = rest_response_to_err_code(result, &err);
    values->failures = code == ERR_OK ? 0 : values->failures + 1;
    if (code != ERR_OK && (result->code != ERR_OK || result->status >= 500)) {
        values->must_revoke = true;
        values->spec.changed(values->spec.arg);
    }
    if (result->status == 409)
        code = ERR_CONFLICT; /* a concurrent write, not a verdict on the settings */
    if (code == ERR_OK)
        log_info("settings: applied the chart's settings to /config");
    else
        log_with(LOG_LEVEL_WARN,
                 (struct log_fields){ .event = code == ERR_REFUSED ? "SettingsRefused" : NULL },
                 "settings: could not apply the chart's settings: %s; will retry", err.text);
    if (code == ERR_REFUSED) {
        auto_text struct text text =
            text_newf(LIMIT_LOG_LINE, "the settings in ConfigMap %s-settings were rejected: %s",
                      values->spec.release, err.text);
        add_warning_event(values, "SettingsRefused", text_str(&text));
    }
    /* The pause limits the rate if the patch has no lasting effect. A rollout waits for the first. */
    if (code != ERR_OK || values->patched)
        source_arm_in(values->timer, code == ERR_REFUSED ? REFUSED_MS : RETRY_MS);
    values->patched |= code == ERR_OK;
}

static void end_write(struct values *values)
{
    values->write = etcd_call_free(values->write);
    values->written_at = clock_mono();
}

static void on_origin_written(void *arg, const struct etcd_write_result *result)
{
    struct values *values = arg;
    if (result->outcome.code != ERR_OK)
        log_debug("settings: %s", result->outcome.error);
    end_write(values);
    source_arm_in(values->timer, RETRY_MS);
}

static void on_applied_values_written(void *arg, const struct etcd_txn_result *result)
{
    struct values *values = arg;
    if (result->outcome.code != ERR_OK)
        log_debug("settings: %s", result->outcome.error);
    end_write(values);
    source_arm_in(values->timer, RETRY_MS);
}

static void on_patch_revoked(void *arg, const struct etcd_txn_result *result)
{
    struct values *values = arg;
    if (result->outcome.code != ERR_OK) {
        log_warn("settings: could not revoke earlier requests in etcd: %s; will retry",
                 result->outcome.error);
        values->revoke_at = mono_add(clock_mono(), RETRY_MS);
    }
    values->must_revoke = result->outcome.code != ERR_OK || !result->succeeded;
    end_write(values);
}

/* The record stays as it is, because the patch may have been committed just before. */
void values_revoke_patch(struct values *values)
{
    if (!values->must_revoke || values->write != NULL || dcs_get(values->dcs, KEY_CONFIG) == NULL ||
        mono_before(clock_mono(), values->revoke_at))
        return;
    auto_json json_t *stored = dcs_get_json(values->dcs, "", KEY_VALUES);
    if (stored == NULL)
        stored = json_object();
    values->write = dcs_replace(values->dcs, KEY_VALUES, stored, on_patch_revoked, values);
}

/* Merges two objects recursively into a new one. Either may be NULL. */
static json_t *merge_objects(const json_t *first, const json_t *second)
{
    json_t *all = first != NULL ? json_deep_copy(first) : json_object();
    auto_json json_t *more = json_deep_copy(second);
    (void)json_object_update_recursive(all, more);
    return all;
}

const char *values_restore_wait_reason(const struct values *values)
{
    if (values == NULL || values->dcs == NULL)
        return NULL;
    auto_json json_t *stored = dcs_get_json(values->dcs, "", KEY_ORIGIN);
    return restore_origin_wait_reason(values->origin, stored);
}

bool values_restore_was_skipped(const struct values *values)
{
    if (values == NULL || values->dcs == NULL)
        return false;
    auto_json json_t *stored = dcs_get_json(values->dcs, "", KEY_ORIGIN);
    return restore_origin_was_skipped(values->origin, stored);
}

static void record_origin(struct values *values)
{
    auto_json json_t *stored = dcs_get_json(values->dcs, "", KEY_ORIGIN);
    bool exists = dcs_get(values->dcs, KEY_ORIGIN) != NULL;
    auto_json json_t *record = restore_origin_build_record(values->origin, stored, exists);
    restore_origin_remove_source_mark(values->origin, record);
    warn_once(values, &values->restore_reported, "RestoreIgnored",
              exists ? restore_origin_wait_reason(values->origin, stored) : NULL);
    warn_once(values, &values->source_reported, "RestoreIgnored",
              restore_origin_source_warning(values->origin, stored));
    if (record != NULL && !json_equal(stored, record))
        values->write = dcs_put(values->dcs, KEY_ORIGIN, record, on_origin_written, values);
}

static void report_site_verdict(struct values *values, enum site_verdict verdict)
{
    warn_once(values, &values->promotion_reported, "PromotedOutsideValues",
              verdict == SITE_PROMOTED_OUTSIDE_VALUES
                  ? "the values describe a standby cluster, but /config no longer does, so both "
                    "sites may accept writes. If so, keep clients away from one, save its new "
                    "rows, and run pgvigilctl demote-cluster there, with --host and --port "
                    "pointing to the other site (--restore-command if it can reach only the "
                    "archive). The site that leads needs standbyCluster.enabled=false and no "
                    "settings.standby_cluster. Set enabled=true for the other only once it has a "
                    "standby leader"
                  : NULL);
    warn_once(values, &values->omission_reported, "PromotionNotRequested",
              verdict == SITE_PROMOTION_NOT_REQUESTED
                  ? "the values no longer describe a standby cluster. It stays one, but may lack "
                    "the remote's login. Put them back or, to promote it, set "
                    "standbyCluster.enabled=false"
                  : NULL);
}

static void on_site_record_written(void *arg, const struct etcd_txn_result *result)
{
    struct values *values = arg;
    if (result->outcome.code != ERR_OK) {
        log_warn("settings: could not record the change of standbyCluster.enabled in etcd: %s; "
                 "will retry",
                 result->outcome.error);
        source_arm_in(values->timer, RETRY_MS);
    }
    end_write(values);
}

/* Returns true if the patch that gives `result` must wait for a change of the site's record. */
static bool update_site_record(struct values *values, json_t *stored, const struct site_facts *site,
                               const json_t *result)
{
    enum site_record record = site_role_record_before_patch(site, standby_cluster_is_set(result));
    if (record == site->record)
        return false;
    if (record == SITE_RECORD_PROMOTING)
        json_object_set_new(stored, PROMOTING_MARK, json_null());
    else
        (void)json_object_del(stored, PROMOTING_MARK);
    if (values->write == NULL)
        values->write =
            dcs_replace(values->dcs, KEY_VALUES, stored, on_site_record_written, values);
    return true;
}

/* The patch was made for this /config. On another, it could undo a promotion by hand. */
static void send_patch(struct values *values, const struct member *target, const json_t *patch)
{
    auto_text struct text path = text_newf(
        LIMIT_PATH,
        REST_CONFIG "?" ARG_VALUES_REVISION "=%" PRId64 "&" ARG_CONFIG_REVISION "=%" PRId64,
        dcs_revision(values->dcs, KEY_VALUES), dcs_revision(values->dcs, KEY_CONFIG));
    const struct rest_request request = { .member = target,
                                          .method = "PATCH",
                                          .path = text_str(&path),
                                          .body = patch,
                                          .timeout_ms = PATCH_MS };
    values->call = rest_send(values->spec.rest, &request, on_config_patched, values);
}

void values_apply_to_config(struct values *values, const struct cluster_view *cluster)
{
    const struct member *target = recovery_member_for_config_patch(cluster, values->failures);
    if (values->now == NULL || values->call != NULL || values->write != NULL ||
        values->must_revoke || source_armed(values->timer) || target == NULL ||
        !dcs_has_changes_until(values->dcs, values->written_at))
        return;
    auto_json json_t *config = dcs_get_json(values->dcs, "", KEY_CONFIG);
    auto_json json_t *stored = dcs_get_json(values->dcs, "", KEY_VALUES);
    /* Include values not yet saved in pgvigil/values, so that a quick rollback removes them. */
    auto_json json_t *before = merge_objects(stored, values->sent);
    if (config == NULL)
        return;
    auto_json json_t *patch = values_build_merge_patch(before, values->now);
    values_remove_slots(patch, values->now, config);
    auto_json json_t *recorded = values_build_applied_json(before, values->now, config);
    const struct site_facts site = { .wish = values_site_wish(values->now, values->promotes),
                                     .record = values_site_record(stored),
                                     .was_wished_standby = standby_cluster_is_set(before),
                                     .is_standby = standby_cluster_is_set(config) };
    enum site_verdict verdict = site_role_judge(&site);
    report_site_verdict(values, verdict);
    if (verdict != SITE_FOLLOWS_VALUES)
        (void)json_object_del(patch, "standby_cluster");
    if (verdict == SITE_PROMOTION_NOT_REQUESTED)
        json_object_set(recorded, "standby_cluster", json_object_get(before, "standby_cluster"));
    record_origin(values);
    bool changed = false;
    auto_json json_t *result = settings_patch(config, patch, &changed);
    if (changed) {
        values->since = (struct mono){ 0 };
        if (update_site_record(values, stored, &site, result))
            return;
        json_decref(values->sent);
        values->sent = merge_objects(before, values->now);
        send_patch(values, target, patch);
        return;
    }
    if (values->since.ms == 0)
        values->since = loop_now(values->spec.loop);
    if (json_equal(stored, recorded))
        json_decref(take(values->sent));
    else if (values->write == NULL)
        values->write =
            dcs_replace(values->dcs, KEY_VALUES, recorded, on_applied_values_written, values);
}

void values_forget_sent(struct values *values)
{
    if (values == NULL)
        return;
    json_decref(take(values->sent));
    values->call = http_call_free(values->call);
    values->write = etcd_call_free(values->write);
    values->must_revoke = true;
}

/* ---- restarts -------------------------------------------------------------------------------- */

static bool members_confirm_config(const struct values *values, const struct cluster_view *cluster)
{
    for (size_t i = 0; i < cluster->n_members; i++) {
        auto_json json_t *member = dcs_get_json(values->dcs, KEY_MEMBERS, cluster->members[i].name);
        if (json_int_at(member, "pgvigil_settings") != dcs_revision(values->dcs, KEY_CONFIG))
            return false;
    }
    return cluster->n_members > 0;
}

bool values_have_taken_effect(const struct values *values, const struct cluster_view *cluster,
                              const char *revision, struct mono now)
{
    if (values->now == NULL)
        return values->map.listed;
    return (values->revision[0] == '\0' || strcmp(values->revision, revision) == 0) &&
           values->since.ms != 0 &&
           (mono_diff(now, values->since) >= PROPAGATION_MS ||
            members_confirm_config(values, cluster));
}

void values_pending_restarts(const struct values *values, const struct cluster_view *cluster,
                             struct names *ret_names)
{
    auto_json json_t *stored = dcs_get_json(values->dcs, "", KEY_VALUES);
    auto_json json_t *recorded = merge_objects(stored, values->now); /* the write can be pending */
    *ret_names = (struct names){ 0 };
    for (size_t i = 0; i < cluster->n_members; i++) {
        const struct member *member = &cluster->members[i];
        if (!member->pending_restart)
            continue;
        auto_json json_t *member_json = dcs_get_json(values->dcs, KEY_MEMBERS, member->name);
        if (values_cause_restart(recorded, json_object_get(member_json, "pending_restart_reason")))
            names_add(ret_names, member->name);
    }
}

struct values *values_new(const struct values_spec *spec)
{
    struct values *values = mem_struct(struct values);
    values->spec = *spec;
    values->must_revoke = true;
    values->origin = restore_origin_new(spec->loop, spec->kube, spec->ns, spec->release);
    values->timer = loop_timer(spec->loop, spec->changed, spec->arg);
    values->map = (struct kube_object){ .fn = on_config_map, .arg = values };
    kube_config_map_watch(&values->map, spec->loop, spec->kube, spec->ns, spec->release,
                          "settings");
    return values;
}

void values_set_dcs(struct values *values, const struct dcs *dcs)
{
    values->write = etcd_call_free(values->write);
    values->dcs = dcs;
}

struct values *values_free(struct values *values)
{
    if (values == NULL)
        return NULL;
    kube_watch_free(values->map.watch);
    http_call_free(values->call);
    restore_origin_free(values->origin);
    etcd_call_free(values->write);
    source_free(values->timer);
    json_decref(values->now);
    json_decref(values->sent);
    json_decref(values->owner);
    free(values);
    return NULL;
}
