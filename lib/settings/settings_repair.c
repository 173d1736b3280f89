#include <string.h>

#include "base/clean.h"
#include "settings/parameters.h"
#include "settings/refused.h"
#include "settings/repair.h"
#include "settings/settings.h"
#include "json/json.h"

#define PARAMETERS "postgresql.parameters"
#define STANDBY "standby_cluster"

static const struct config no_file;

/* Conservative values for invalid entries that have no last valid value, used where the default
 * would weaken durability or remove something. */
static const struct {
    const char *path, *json, *outcome;
} safe_values[] = {
    { "synchronous_mode", "true", "using on" },
    { "synchronous_mode_strict", "true", "using true" },
    { "synchronous_node_count", "15", "all standbys are synchronous" },
    { "synchronous_cross_site", "\"prefer_remote\"", "using prefer_remote" },
    { "slots", "[]", "declared slots are left as they are" },
    { "permanent_slots", "[]", "declared slots are left as they are" },
    { "permanent_replication_slots", "[]", "declared slots are left as they are" },
    { "ignore_slots", "[{}]", "no slot is dropped" },
    { "postgresql.pg_hba", NULL, "pg_hba.conf is left as it is" },
    { "postgresql.pg_ident", NULL, "pg_ident.conf is left as it is" },
};
static_assert(LIMIT_MEMBERS - 1 == 15, "synchronous_node_count above");

/* The settings that decide whether this is a standby cluster, which must have no primary. */
static const char *const role_paths[] = { STANDBY, STANDBY ".host", STANDBY ".port",
                                          STANDBY ".restore_command", NULL };
static const char *const other_paths[] = { "postgresql",
                                           STANDBY,
                                           "master_start_timeout",
                                           "master_stop_timeout",
                                           "permanent_slots",
                                           "permanent_replication_slots",
                                           NULL };

static const char kept[] = "keeping the last valid value";
static const char paused[] = "this member is paused";

enum err_code settings_parse(const char *text, size_t len, json_t **ret_config, struct err *err)
{
    json_t *config = json_loadb(text, len, JSON_DECODE_ANY | JSON_ALLOW_NUL, NULL);
    if (config == NULL)
        return json_parse(text, len, "config", ret_config, err);
    *ret_config = config;
    return ERR_OK;
}

bool settings_read_entry(const json_t *stored, const char *path, struct settings *settings)
{
    auto_text struct text warnings = text_new(LIMIT_REASON);
    auto_json json_t *safe = NULL;
    struct err err;
    const struct option *option = option_find(settings_options(), path);
    if (settings_set_entry(option, settings, json_at_path(stored, path), &warnings, &err) == ERR_OK)
        return true;
    for (size_t i = 0; i < sizeof(safe_values) / sizeof(safe_values[0]); i++)
        if (strcmp(safe_values[i].path, path) == 0)
            safe = json_loads(safe_values[i].json, JSON_DECODE_ANY, NULL);
    (void)settings_set_entry(option, settings, safe, &warnings, &err);
    return false;
}

static bool has_nul(const json_t *value)
{
    for (size_t i = 0; i < json_array_size(value); i++)
        if (has_nul(json_array_get(value, i)))
            return true;
    return json_is_string(value) && strlen(json_string_value(value)) != json_string_length(value);
}

static enum err_code check_settings_build(const json_t *config, const struct config *local,
                                          struct text *warnings, struct err *err)
{
    auto_text struct text unused = text_new(LIMIT_LOG_LINE);
    struct settings *settings = NULL;
    enum err_code code =
        settings_new(config, local, &settings, warnings != NULL ? warnings : &unused, err);
    settings_free(settings);
    return code;
}

/* True if standby_cluster has an unknown key and names no source. Ignoring a misspelled `host`
 * would promote the cluster. */
static bool standby_source_may_be_misspelled(const json_t *section)
{
    auto_json json_t *config = json_pack("{s:O}", STANDBY, section);
    const char *key;
    json_t *value;
    json_object_foreach ((json_t *)(uintptr_t)section, key, value) {
        auto_text struct text path = text_newf(LIMIT_PATH, STANDBY ".%s", key);
        if (option_find(settings_options(), text_str(&path)) == NULL && !json_is_null(value))
            return !standby_cluster_is_set(config);
    }
    return false;
}

static enum err_code check_section(const char *path, const json_t *value, struct err *err)
{
    /* "None" is written by patronictl edit-config -s. */
    const char *text = json_string_value(value);
    bool blank = json_is_false(value) || text_equal(text, "") || text_equal(text, "None") ||
                 (json_is_array(value) && json_array_size(value) == 0);
    if (!json_is_object(value) && !blank)
        return err_set(err, ERR_INVALID, "config: %s: expected a mapping of settings", path);
    if (strcmp(path, STANDBY) == 0 && standby_source_may_be_misspelled(value))
        return err_set(err, ERR_INVALID,
                       "config: " STANDBY ": has an unknown key and no host or restore_command");
    return ERR_OK;
}

static enum err_code check_entry(const char *path, const json_t *value, struct err *err)
{
    if (value == NULL || json_is_null(value))
        return ERR_OK;
    if (has_nul(value))
        return err_set(err, ERR_INVALID, "config: %s: contains a NUL character", path);
    if (strcmp(path, "postgresql") == 0 || strcmp(path, STANDBY) == 0)
        return check_section(path, value, err);
    if (strcmp(path, PARAMETERS) == 0 && json_object_size(value) > LIMIT_PARAMETERS)
        return err_set(err, ERR_INVALID, "config: %s: more than %d entries", path,
                       LIMIT_PARAMETERS);
    auto_json json_t *alone = json_object();
    json_set_at_path(alone, path, value);
    return check_settings_build(alone, &no_file, NULL, err);
}

bool settings_standby_is_valid(const json_t *config)
{
    struct err err;
    for (const char *const *path = role_paths; *path != NULL; path++)
        if (check_entry(*path, json_at_path(config, *path), &err) != ERR_OK)
            return false;
    return true;
}

enum settings_pause settings_read_pause(const json_t *stored)
{
    const json_t *value = json_object_get(stored, "pause");
    bool pause = false;
    if (!json_is_object(stored) || (value != NULL && !json_is_null(value) &&
                                    (has_nul(value) || !option_read_bool(value, &pause))))
        return SETTINGS_PAUSE_UNKNOWN;
    return pause ? SETTINGS_PAUSE_ON : SETTINGS_PAUSE_OFF;
}

/* Returns true if `last` has a valid value for `path`. A missing entry counts, as it had its
 * default value, unless its whole section was invalid. */
static bool has_last_valid_value(const json_t *last, const char *path)
{
    char section[LIMIT_NAME];
    struct err err;
    text_copy(section, sizeof(section), path);
    section[strcspn(section, ".")] = '\0';
    return json_is_object(last) &&
           check_entry(section, json_at_path(last, section), &err) == ERR_OK &&
           check_entry(path, json_at_path(last, path), &err) == ERR_OK;
}

static void add_problem(struct settings_repair *repair, const char *path, const json_t *value,
                        const char *error, const char *outcome)
{
    char printable[ERR_TEXT_MAX];
    text_copy(printable, sizeof(printable), error);
    text_make_printable(printable);
    json_object_set_new(repair->problems, path,
                        json_pack("{s:s,s:s,s:o?}", "error", printable, "outcome", outcome, "value",
                                  json_deep_copy(value)));
}

static const char *apply_safe_value(struct settings_repair *repair, const char *path)
{
    repair->guessed = true;
    json_set_at_path(repair->usable, path, NULL);
    for (size_t i = 0; i < sizeof(safe_values) / sizeof(safe_values[0]); i++) {
        if (strcmp(safe_values[i].path, path) != 0)
            continue;
        const char *json = safe_values[i].json;
        auto_json json_t *value = json != NULL ? json_loads(json, JSON_DECODE_ANY, NULL) : NULL;
        json_set_at_path(repair->usable, path, value);
        return safe_values[i].outcome;
    }
    bool role = false;
    for (const char *const *other = role_paths; *other != NULL; other++)
        role |= strcmp(*other, path) == 0;
    if (!role && strcmp(path, "pause") != 0)
        return "using the default";
    repair->forced_pause = true;
    repair->may_be_standby |= role;
    return paused;
}

static void repair_entry(struct settings_repair *repair, const char *path, const json_t *last)
{
    struct err err;
    auto_json json_t *value = json_incref(json_at_path(repair->usable, path));
    if (check_entry(path, value, &err) == ERR_OK)
        return;
    const char *outcome = kept;
    if (has_last_valid_value(last, path)) {
        json_set_at_path(repair->usable, path, json_at_path(last, path));
        json_set_at_path(repair->known, path, json_at_path(last, path));
    } else {
        outcome = apply_safe_value(repair, path);
    }
    add_problem(repair, path, value, err.text, outcome);
}

/* The key stays in `known`, so that the data directory's copy still shows it. */
static void skip_refused_entry(struct settings_repair *repair, const struct option *option)
{
    struct err err;
    if (refused_check(option, repair->usable, OPTION_DCS, &err) == ERR_OK)
        return;
    err_wrap(&err, "config");
    add_problem(repair, option->path, json_at_path(repair->usable, option->path), err.text,
                "not enforced");
    json_set_at_path(repair->usable, option->path, NULL);
}

/* Rejects entries that no PostgreSQL version could read. parameters_build() checks the rest. */
static enum err_code check_parameter(const char *source, const char *name, const json_t *value,
                                     struct err *err)
{
    if (value == NULL || json_is_null(value))
        return ERR_OK;
    const char *wrong = parameters_name_error(name);
    if (wrong == NULL && (json_is_object(value) || json_is_array(value)))
        wrong = "expected a string or a number";
    if (wrong == NULL && has_nul(value))
        wrong = "contains a NUL character";
    if (wrong == NULL)
        return ERR_OK;
    return err_set(err, ERR_INVALID, "%s: " PARAMETERS ".%.100s: %s", source, name, wrong);
}

static void repair_parameters(struct settings_repair *repair, const json_t *last)
{
    json_t *usable = json_at_path(repair->usable, PARAMETERS);
    auto_json json_t *stored = json_copy(usable);
    const char *name;
    json_t *value;
    json_object_foreach (stored, name, value) {
        struct err err, ignored;
        if (check_parameter("config", name, value, &err) == ERR_OK)
            continue;
        json_t *former = json_object_get(json_at_path(last, PARAMETERS), name);
        bool known = former != NULL && check_parameter("", name, former, &ignored) == ERR_OK;
        auto_text struct text path = text_newf(LIMIT_FILE, PARAMETERS ".%s", name);
        add_problem(repair, text_str(&path), value, err.text, known ? kept : "skipped");
        repair->guessed |= last == NULL;
        if (known) {
            json_object_set(usable, name, former);
            json_object_set(json_at_path(repair->known, PARAMETERS), name, former);
        } else {
            json_object_del(usable, name);
        }
    }
}

/* ---- the whole /config ----------------------------------------------------------------------- */

/* Turns use_slots on if synchronous_mode needs it. No other check involves two entries. */
static void repair_use_slots(struct settings_repair *repair)
{
    static const char path[] = "postgresql.use_slots";
    struct err err;
    if (check_settings_build(repair->usable, &no_file, NULL, &err) == ERR_OK)
        return;
    add_problem(repair, path, json_at_path(repair->usable, path), err.text, "using slots");
    json_set_at_path(repair->usable, path, json_true());
}

static json_t *safest_config(void)
{
    return json_pack("{s:b,s:b,s:i,s:[],s:[{}]}", "synchronous_mode", true,
                     "synchronous_mode_strict", true, "synchronous_node_count", LIMIT_MEMBERS - 1,
                     "slots", "ignore_slots");
}

void settings_repair(const json_t *stored, const json_t *last, struct settings_repair *ret_repair)
{
    struct settings_repair repair = { .problems = json_object() };
    const struct option_table table = settings_options(), all = option_table();
    if (!json_is_object(stored)) {
        repair.guessed = repair.forced_pause = !json_is_object(last);
        add_problem(&repair, "", stored, "config: expected a mapping of settings as JSON",
                    repair.forced_pause ? paused : "keeping the last valid settings");
        stored = last;
    }
    repair.known = repair.forced_pause ? NULL : json_deep_copy(stored);
    repair.usable = repair.forced_pause ? safest_config() : json_deep_copy(stored);
    for (const char *const *path = other_paths; *path != NULL; path++)
        repair_entry(&repair, *path, last);
    for (size_t i = 0; i < all.n; i++)
        skip_refused_entry(&repair, &all.rows[i]);
    for (size_t i = 0; i < table.n; i++)
        repair_entry(&repair, table.rows[i].path, last);
    repair_parameters(&repair, last);
    repair_use_slots(&repair);
    if (repair.may_be_standby)
        json_set_at_path(repair.usable, STANDBY, NULL);
    if (repair.forced_pause)
        json_set_at_path(repair.usable, "pause", json_true());
    *ret_repair = repair;
}

void settings_repair_done(struct settings_repair *repair)
{
    json_decref(repair->usable);
    json_decref(repair->known);
    json_decref(repair->problems);
    *repair = (struct settings_repair){ 0 };
}

void settings_repair_describe(const struct settings_repair *repair, struct text *to)
{
    const char *path;
    json_t *problem;
    json_object_foreach (repair->problems, path, problem) {
        const char *error = json_string_at(problem, "error");
        const char *value = strstr(error, ", not ");
        text_addf(to, "%.*s (%s)\n", (int)(value != NULL ? (size_t)(value - error) : strlen(error)),
                  error, json_string_at(problem, "outcome"));
    }
}

static size_t json_text_size(const json_t *config)
{
    auto_text struct text text = json_to_text(config, LIMIT_HTTP_BODY);
    return text.len;
}

static enum err_code find_new_problem(const struct settings_repair *before,
                                      const struct settings_repair *after, struct err *err)
{
    const char *path;
    json_t *problem;
    json_object_foreach (after->problems, path, problem) {
        const json_t *former = json_object_get(before->problems, path);
        if (!json_equal(json_object_get(former, "value"), json_object_get(problem, "value")))
            return err_set(err, ERR_INVALID, "%s", json_string_at(problem, "error"));
    }
    return ERR_OK;
}

enum err_code settings_check_change(const json_t *before, const json_t *after,
                                    const struct config *local, struct text *warnings,
                                    struct err *err)
{
    struct settings_repair old, new;
    struct err ignored;
    auto_json json_t *empty = json_object();
    if (json_text_size(after) > SETTINGS_BYTES_MAX &&
        json_text_size(after) > json_text_size(before))
        return err_set(err, ERR_INVALID, "config: larger than %d bytes as JSON",
                       SETTINGS_BYTES_MAX);
    settings_repair(json_is_object(before) ? before : empty, empty, &old);
    settings_repair(after, empty, &new);
    enum err_code code = find_new_problem(&old, &new, err);
    if (code == ERR_OK && check_settings_build(old.usable, local, NULL, &ignored) != ERR_OK &&
        before != NULL)
        local = &no_file; /* the local file was already invalid before the change */
    if (code == ERR_OK)
        code = check_settings_build(new.usable, local, warnings, err);
    if (code == ERR_OK && warnings != NULL)
        settings_repair_describe(&new, warnings);
    settings_repair_done(&old);
    settings_repair_done(&new);
    return code;
}

enum err_code settings_check_local(const json_t *config, const struct config *local,
                                   struct err *err)
{
    json_t *parameters = json_at_path(local->tree, PARAMETERS);
    const char *name;
    json_t *value;
    if (json_object_size(parameters) > LIMIT_PARAMETERS)
        return err_set(err, ERR_INVALID, "local file: " PARAMETERS ": more than %d entries",
                       LIMIT_PARAMETERS);
    json_object_foreach (parameters, name, value) {
        if (parameters_name_error(name) != NULL &&
            check_parameter("local file", name, value, err) != ERR_OK)
            return ERR_INVALID;
    }
    return check_settings_build(config, local, NULL, err);
}
