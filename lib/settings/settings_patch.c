#include <string.h>

#include "base/clean.h"
#include "base/limits.h"
#include "settings/settings.h"
#include "json/json.h"

/* ---- PATCH ---------------------------------------------------------------------------- */

static struct text as_text(const json_t *value)
{
    return json_is_string(value) ? text_newf(LIMIT_FILE, "%s", json_string_value(value))
                                 : json_to_text(value, LIMIT_FILE);
}

/* Compares as text, as Patroni does, so that "5" does not replace 5. */
static bool same_text(const json_t *a, const json_t *b)
{
    auto_text struct text text_a = as_text(a), text_b = as_text(b);
    return strcmp(text_str(&text_a), text_str(&text_b)) == 0;
}

static bool apply_patch(json_t *object, const json_t *patch)
{
    const char *key;
    json_t *value;
    bool changed = false;
    json_object_foreach ((json_t *)(uintptr_t)patch, key, value) {
        json_t *present = json_object_get(object, key);
        if (json_is_null(value)) {
            changed |= json_object_del(object, key) == 0;
        } else if (json_is_object(value)) {
            bool created = !json_is_object(present);
            if (created)
                json_object_set_new(object, key, json_object());
            changed |= apply_patch(json_object_get(object, key), value) || created;
        } else if (present == NULL || !same_text(present, value)) {
            json_object_set_new(object, key, json_deep_copy(value));
            changed = true;
        }
    }
    return changed;
}

/* Applies a patch to /config, and returns true if it changed. As in Patroni, a null under `slots`
 * declares a physical slot if /config has no `slots` yet. */
static bool apply_config_patch(json_t *config, const json_t *patch)
{
    json_t *slots = json_object_get(patch, "slots");
    bool first_slots = json_is_object(slots) && !json_is_object(json_object_get(config, "slots"));
    bool changed = apply_patch(config, patch);
    if (first_slots)
        json_object_update_missing(json_object_get(config, "slots"), slots);
    return changed;
}

json_t *settings_patch(const json_t *base, const json_t *patch, bool *ret_changed)
{
    json_t *merged = json_deep_copy(base);
    *ret_changed = apply_config_patch(merged, patch);
    return merged;
}

/* ---- the initial /config --------------------------------------------------------------------- */

json_t *settings_default_config(const struct config *config)
{
    /* Patroni and its tools require loop_wait + 2 * retry_timeout <= ttl. */
    json_t *first = json_pack("{s:i, s:i, s:i, s:i, s:b, s:b, s:{s:b, s:b, s:b, s:{}}}", "ttl", 10,
                              "loop_wait", 4, "retry_timeout", 3, "maximum_lag_on_failover",
                              1048576, "synchronous_mode", 1, "failsafe_mode", 1, "postgresql",
                              "use_pg_rewind", 1, "use_slots", 1, "auto_reclone", 1, "parameters");
    json_object_set_new(first, "pooler_track_parameters", json_true());
    if (config->bootstrap.dcs != NULL)
        apply_config_patch(first, config->bootstrap.dcs);
    if (!json_is_object(json_object_get(first, "postgresql")))
        json_object_set_new(first, "postgresql", json_object());
    return first;
}

void settings_add_https_default(json_t *first, const struct config *config)
{
    if (config->tls.restapi && json_object_get(first, "require_https") == NULL)
        json_object_set_new(first, "require_https", json_true());
}
