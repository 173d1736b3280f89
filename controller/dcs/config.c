#include "controller/dcs/config.h"

#include "settings/option.h"
#include "settings/repair.h"
#include "settings/settings.h"
#include "json/json.h"

static void read_client_access(const json_t *config, struct cluster_view *view)
{
    size_t at;
    const json_t *line;
    json_array_foreach (json_at_path(config, "postgresql.pg_hba"), at, line)
        hba_survey_add(&view->hba, json_is_string(line) ? json_string_value(line) : "");
    bool ssl = true;
    (void)option_read_bool(json_at_path(config, "postgresql.parameters.ssl"), &ssl);
    (void)option_read_bool(json_object_get(config, "require_client_tls"), &view->requires_tls);
    view->requires_tls &= ssl;
}

void dcs_read_config(const json_t *config, struct cluster_view *view)
{
    struct settings settings = {};
    (void)settings_read_entry(config, "ttl", &settings);
    view->ttl_ms = settings.ttl_s * 1000;
    if (settings_read_entry(config, "synchronous_node_count", &settings) || view->sync_count == 0)
        view->sync_count = settings.synchronous_node_count;
    if (!view->configured)
        return;
    view->paused = settings_read_pause(config) != SETTINGS_PAUSE_OFF;
    view->pause_unknown = settings_read_pause(config) == SETTINGS_PAUSE_UNKNOWN;
    if (!json_is_object(config))
        return;
    read_client_access(config, view);
    (void)settings_read_entry(config, "short_lease", &settings);
    (void)settings_read_entry(config, "synchronous_mode", &settings);
    (void)settings_read_entry(config, "synchronous_mode_strict", &settings);
    view->strict = settings.synchronous_mode_strict;
    /* A member may keep an earlier `true` in place of an unreadable value. */
    view->failsafe_off =
        settings_read_entry(config, "failsafe_mode", &settings) && !settings.failsafe_mode;
    /* Only a synchronous standby grants a short lease. */
    view->short_lease_ms = settings.synchronous_mode != SYNC_OFF
                               ? settings_short_lease_ms(settings.short_lease_s, settings.ttl_s)
                               : 0;
}
