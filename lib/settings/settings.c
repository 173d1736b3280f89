#include "settings/settings.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/clean.h"
#include "base/mem.h"
#include "cluster/archive.h"
#include "parameter_table.h"
#include "settings/parameters.h"
#include "settings/slots.h"
#include "json/json.h"

enum {
    SHORT_LEASE_MIN_MS = 2000,
    PATIENT_TTL_S = 20, /* Patroni's least ttl. One this long is chosen to outlast pauses. */
};

/* ---- merging /config and the local file ------------------------------------------------------ */

static bool is_empty(const json_t *value)
{
    return value == NULL || json_is_null(value) ||
           (json_is_object(value) && json_object_size(value) == 0);
}

/* Renames deprecated keys. If several spellings are set, the first non-empty one is used. */
static void rename_aliases(json_t *tree)
{
    static const struct {
        const char *now, *old[2];
    } aliases[] = {
        { "primary_start_timeout", { "master_start_timeout", NULL } },
        { "primary_stop_timeout", { "master_stop_timeout", NULL } },
        { "slots", { "permanent_slots", "permanent_replication_slots" } },
    };
    for (size_t i = 0; i < sizeof(aliases) / sizeof(aliases[0]); i++)
        for (size_t j = 0; j < 2 && aliases[i].old[j] != NULL; j++) {
            json_t *value = json_object_get(tree, aliases[i].old[j]);
            if (!is_empty(value) && is_empty(json_object_get(tree, aliases[i].now)))
                json_object_set(tree, aliases[i].now, value);
            json_object_del(tree, aliases[i].old[j]);
        }
}

/* As in Patroni, the local file overrides /config, but only for options that it may set. */
static void apply_local_overrides(json_t *tree, json_t *file)
{
    struct option_table table = settings_options();
    json_t *section = json_object_get(tree, "postgresql");
    if (!json_is_object(section)) {
        section = json_object();
        json_object_set_new(tree, "postgresql", section);
    }
    for (size_t i = 0; i < table.n; i++) {
        const struct option *option = &table.rows[i];
        json_t *local_value = option->where & OPTION_FILE ? json_at_path(file, option->path) : NULL;
        if (local_value == NULL || json_is_null(local_value))
            continue;
        const char *key = strchr(option->path, '.') + 1;
        json_t *value = json_object_get(section, key);
        if (json_is_object(value) && json_is_object(local_value))
            json_object_update_recursive(value, local_value);
        else
            json_object_set_new(section, key, json_deep_copy(local_value));
    }
}

static bool is_number(const struct option *option)
{
    return option->type == OPTION_INT || option->type == OPTION_DURATION ||
           option->type == OPTION_BYTES;
}

/* As in Patroni, a value below the minimum is raised to it, with a warning. */
static enum err_code set_number_at_least_min(const struct option *option, struct settings *settings,
                                             const json_t *value, struct text *warnings,
                                             struct err *err)
{
    struct option floorless = *option;
    floorless.min = INT64_MIN;
    enum err_code code = option_set(&floorless, settings, value, err);
    int64_t *field = (int64_t *)(void *)((char *)settings + option->offset);
    if (code == ERR_OK && *field < option->min) {
        text_addf(warnings, "config: %s: %lld is too small, %lld is used\n", option->path,
                  (long long)*field, (long long)option->min);
        *field = option->min;
    }
    return code;
}

enum err_code settings_set_entry(const struct option *option, struct settings *settings,
                                 const json_t *value, struct text *warnings, struct err *err)
{
    return !option->unsupported && is_number(option)
               ? set_number_at_least_min(option, settings, value, warnings, err)
               : option_set(option, settings, value, err);
}

static enum err_code set_fields(struct settings *settings, json_t *tree, const char *source,
                                struct text *warnings, struct err *err)
{
    struct option_table table = settings_options();
    for (size_t i = 0; i < table.n; i++) {
        const struct option *option = &table.rows[i];
        const json_t *value = json_at_path(tree, option->path);
        enum err_code code = settings_set_entry(option, settings, value, warnings, err);
        if (code != ERR_OK)
            return err_wrap(err, "%s: %s", source, option->path);
    }
    return ERR_OK;
}

/* Validates /config without local overrides, because a value that this member overrides still
 * applies to the other members. */
static enum err_code check_dcs_config(json_t *tree, struct err *err)
{
    struct settings *alone = mem_struct(struct settings);
    auto_text struct text ignored_warnings = text_new(LIMIT_FILE); /* reported after the merge */
    enum err_code code = set_fields(alone, tree, "config", &ignored_warnings, err);
    settings_free(alone);
    return code;
}

static json_t *copy_object_at(const json_t *tree, const char *section, const char *key)
{
    json_t *value = json_object_get(json_object_get(tree, section), key);
    return json_is_object(value) ? json_deep_copy(value) : json_object();
}

static enum err_code check_lines_size(const char *name, const struct text_list *lines,
                                      struct err *err)
{
    size_t bytes = 0;
    for (size_t i = 0; i < lines->n; i++)
        bytes += strlen(lines->item[i]) + 1;
    if (bytes <= SETTINGS_LINES_BYTES_MAX)
        return ERR_OK;
    return err_set(err, ERR_INVALID, "config: postgresql.%s: more than %d bytes", name,
                   SETTINGS_LINES_BYTES_MAX);
}

static enum err_code validate_settings(const struct settings *settings, struct err *err)
{
    struct wal_file file;
    if (check_lines_size("pg_hba", &settings->pg_hba, err) != ERR_OK ||
        check_lines_size("pg_ident", &settings->pg_ident, err) != ERR_OK)
        return ERR_INVALID;
    if (settings->archive_ignore_before != NULL &&
        !wal_file_parse(settings->archive_ignore_before, 1 << 24, &file))
        return err_set(
            err, ERR_INVALID,
            "config: archive_ignore_before: expected the name of a WAL segment or history file, such as 00000002.history");
    if (settings->standby_warm_size > 0 && settings->standby_warm_size < 1 << 20)
        return err_set(err, ERR_INVALID,
                       "config: standby_warm_size: expected 0 or at least 1MB; a number without a "
                       "unit is in bytes");
    if (settings->short_lease_s > 0 && settings->short_lease_s * 1000 < SHORT_LEASE_MIN_MS)
        return err_set(err, ERR_INVALID,
                       "config: short_lease: expected at least 2 seconds, or 0 to turn it off");
    const char *member;
    json_t *stopped;
    json_object_foreach (settings->stopped_members, member, stopped)
        if (!json_is_true(stopped))
            return err_set(
                err, ERR_INVALID,
                "config: stopped_members: expected true for each member; use \"pgvigilctl stop\" and \"pgvigilctl start\"");
    if (settings->synchronous_mode != SYNC_OFF && !settings->use_slots)
        return err_set(err, ERR_INVALID,
                       "config: synchronous_mode needs postgresql.use_slots, because standbys "
                       "are identified by their slots; set use_slots to true, or "
                       "synchronous_mode to off");
    return ERR_OK;
}

static void warn_ignored_local_parameters(const json_t *file, struct text *warnings)
{
    json_t *section = json_object_get(file, "postgresql");
    const char *name;
    json_t *value;
    json_object_foreach (json_object_get(section, "parameters"), name, value) {
        if (parameter_is_dcs_only(name))
            text_addf(warnings,
                      "postgresql.parameters.%s: ignored in the local file: set it in the dynamic "
                      "settings\n",
                      name);
    }
}

static void warn_ignored_slots(const struct settings *settings, struct text *warnings)
{
    struct slot_specs specs = { .n = 0 };
    slot_specs_read(settings->slots, &specs, warnings);
    if (specs.n > 0 && !settings->use_slots)
        text_add(warnings, "config: slots: ignored: postgresql.use_slots is off\n");
    slot_specs_done(&specs);
}

static void warn_own_synchronized_slots(const struct settings *settings, struct text *warnings)
{
    const json_t *own = parameters_find(settings->parameters, "synchronized_standby_slots");
    if (settings->manage_synchronized_slots && !is_empty(own))
        text_add(warnings,
                 "config: manage_synchronized_standby_slots: does not override your parameter "
                 "synchronized_standby_slots; remove that parameter to have it managed\n");
}

static bool parameter_is(const json_t *parameters, const char *name, const char *value)
{
    const char *set = json_string_value(parameters_find(parameters, name));
    return set != NULL && strcasecmp(set, value) == 0;
}

static enum err_code build_settings(struct settings *settings, const json_t *dcs_config,
                                    json_t *file, struct text *warnings, struct err *err)
{
    auto_json json_t *tree = dcs_config == NULL ? json_object() : json_deep_copy(dcs_config);
    if (!json_is_object(tree))
        return err_set(err, ERR_INVALID, "config: expected a mapping of settings");
    rename_aliases(tree);
    if (json_true_at(tree, "isolated"))
        (void)json_object_del(tree, "standby_cluster");
    option_check_unknown(option_table(), tree, OPTION_DCS, "config", warnings);
    settings->dcs_parameters = copy_object_at(tree, "postgresql", "parameters");
    warn_ignored_local_parameters(file, warnings);
    enum err_code code = check_dcs_config(tree, err);
    if (code != ERR_OK)
        return code;
    apply_local_overrides(tree, file);
    settings->postgresql = json_deep_copy(json_object_get(tree, "postgresql"));
    code = set_fields(settings, tree, "local file", warnings, err);
    settings->remote_apply =
        parameter_is(settings->parameters, "synchronous_commit", "remote_apply");
    settings->wal_logical = parameter_is(settings->dcs_parameters, "wal_level", "logical");
    if (code == ERR_OK)
        code = standby_cluster_complete(&settings->standby, err);
    if (code != ERR_OK)
        return code;
    warn_ignored_slots(settings, warnings);
    warn_own_synchronized_slots(settings, warnings);
    return validate_settings(settings, err);
}

enum err_code settings_new(const json_t *dcs_config, const struct config *config,
                           struct settings **ret_settings, struct text *warnings, struct err *err)
{
    struct settings *settings = mem_struct(struct settings);
    enum err_code code = build_settings(settings, dcs_config, config->tree, warnings, err);
    if (code != ERR_OK) {
        settings_free(settings);
        return code;
    }
    *ret_settings = settings;
    return ERR_OK;
}

struct settings *settings_free(struct settings *settings)
{
    if (settings == NULL)
        return NULL;
    option_done(settings_options(), settings);
    json_decref(settings->dcs_parameters);
    json_decref(settings->postgresql);
    json_decref(settings->config);
    free(settings);
    return NULL;
}

int64_t settings_short_lease_ms(int64_t short_lease_s, int64_t ttl_s)
{
    int64_t half_ms = ttl_s * 1000 / 2;
    if (short_lease_s >= 0)
        return short_lease_s * 1000;
    return half_ms >= SHORT_LEASE_MIN_MS && ttl_s < PATIENT_TTL_S ? half_ms : 0;
}
