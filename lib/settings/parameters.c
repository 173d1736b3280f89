#include "settings/parameters.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/clean.h"
#include "base/limits.h"
#include "base/mem.h"
#include "cluster/tags_json.h"
#include "known_parameter.h"
#include "parameter_table.h"
#include "settings/backup.h"
#include "json/json.h"

struct builder {
    const struct settings *settings;
    const struct parameter_node *node;
    int version;
    json_t *values;           /* name to text */
    size_t n_user_parameters; /* accepted entries of postgresql.parameters */
    struct text *warnings;
};

static void warn_parameter(struct builder *builder, const char *name, const char *what)
{
    if (builder->warnings != NULL)
        text_addf(builder->warnings, "postgresql.parameters: %s: %s\n", name, what);
}

static void put_parameter(struct builder *builder, const char *name, const char *value)
{
    json_object_set_new(builder->values, name, json_string(value));
}

/* ---- user parameters ------------------------------------------------------------------------- */

/* Returns a parameter's value as a new string, or NULL if it is not a scalar. */
static char *value_text(const json_t *value)
{
    if (json_is_string(value))
        return mem_strdup(json_string_value(value));
    if (json_is_boolean(value))
        return mem_strdup(json_is_true(value) ? "on" : "off");
    if (!json_is_number(value))
        return NULL;
    struct text number = json_to_text(value, 64);
    return text_take(&number);
}

/* The length of the identifier at the start of `name`. */
static size_t identifier_length(const char *name)
{
    if (name[0] >= '0' && name[0] <= '9')
        return 0;
    return strspn(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_");
}

/* Accepts what ID or QUALIFIED_ID in PostgreSQL's guc-file.l does, so not a.b.c or a.b$. */
const char *parameters_name_error(const char *name)
{
    size_t len = identifier_length(name);
    if (len > 0 && name[len] == '.' && identifier_length(name + len + 1) > 0)
        len += 1 + identifier_length(name + len + 1);
    if (len == 0 || name[len] != '\0')
        return "a name in postgresql.conf consists of letters, digits and underscores, with at "
               "most one dot and no digit at the start of a part; set other names with ALTER "
               "DATABASE or ALTER ROLE";
    if (len >= LIMIT_NAME)
        return "the name is longer than 63 bytes";
    if (strcasecmp(name, "include") == 0 || strcasecmp(name, "include_dir") == 0 ||
        strcasecmp(name, "include_if_exists") == 0)
        return "this is a directive of postgresql.conf; put it in postgresql.base.conf";
    return NULL;
}

static bool validate_and_lowercase_name(const char *name, char ret_name[LIMIT_NAME])
{
    if (parameters_name_error(name) != NULL)
        return false;
    text_copy(ret_name, LIMIT_NAME, name);
    for (char *c = ret_name; *c != '\0'; c++)
        if (*c >= 'A' && *c <= 'Z')
            *c = (char)(*c - 'A' + 'a');
    return true;
}

static const char *last_valid(const struct builder *builder, const char *name)
{
    return json_string_at(builder->node->last_valid, name);
}

/* Returns why the user may not set this parameter, or NULL. In synchronous mode, only pgvigil may
 * set synchronous_standby_names (S2). */
static const char *refusal_reason(const struct builder *builder, const char *name)
{
    if (strcmp(name, "synchronous_standby_names") == 0)
        return builder->settings->synchronous_mode == SYNC_OFF
                   ? NULL
                   : "ignored: managed by pgvigil while synchronous_mode is on";
    return parameter_refusal_reason(name);
}

/* Returns false for a name that would keep this PostgreSQL version from starting. Names with a dot
 * belong to extensions, and the catalog is incomplete from version 18 on, so those pass. */
static bool is_known_to_server(const struct builder *builder, const char *name)
{
    const struct known_parameter *known = known_parameter(name);
    if (known == NULL)
        return strchr(name, '.') != NULL || builder->version >= 180000;
    return known->since <= builder->version &&
           (known->until == 0 || builder->version < known->until);
}

/* Returns false for a value that would keep the server from starting. It then warns, and sets the
 * last valid value if there is one. */
static bool validate_or_use_last_valid(struct builder *builder, const char *name, const char *value)
{
    const struct known_parameter *known = known_parameter(name);
    struct err err;
    if (known == NULL || builder->version >= 180000 ||
        known_parameter_check(known, value, &err) == ERR_OK)
        return true;
    auto_text struct text what = text_newf(ERR_TEXT_MAX, "ignored: %s", err.text);
    warn_parameter(builder, name, text_str(&what));
    if (last_valid(builder, name) != NULL)
        put_parameter(builder, name, last_valid(builder, name));
    return false;
}

static void put_user_parameter(struct builder *builder, const char *raw_name, const json_t *value)
{
    char name[LIMIT_NAME];
    if (json_is_null(value))
        return;
    if (!validate_and_lowercase_name(raw_name, name)) {
        warn_parameter(builder, raw_name,
                       text_starts_with(raw_name, "postgresql.parameters.")
                           ? "ignored: invalid parameter name; \"edit-config -p\" takes the name "
                             "without postgresql.parameters"
                           : "ignored: invalid parameter name");
        return;
    }
    if (parameter_is_dcs_only(name))
        return; /* handled by put_enforced_parameters() */
    const char *refused = refusal_reason(builder, name);
    auto_free char *text = value_text(value);
    if (refused != NULL)
        warn_parameter(builder, name, refused);
    else if (text == NULL)
        warn_parameter(builder, name, "ignored: expected a string or a number");
    else if (!is_known_to_server(builder, name))
        warn_parameter(builder, name, "ignored: not recognized by this version of PostgreSQL");
    else if (!validate_or_use_last_valid(builder, name, text))
        return;
    else if (++builder->n_user_parameters > LIMIT_PARAMETERS)
        warn_parameter(builder, name, "ignored: too many parameters");
    else
        put_parameter(builder, name, text);
}

static void put_user_parameters(struct builder *builder, const json_t *parameters)
{
    const char *name;
    json_t *value;
    json_object_foreach ((json_t *)(uintptr_t)parameters, name, value)
        put_user_parameter(builder, name, value);
}

/* Copies recovery settings such as restore_command, which are parameters since PostgreSQL 12. */
static void put_recovery_parameters(struct builder *builder, const json_t *recovery)
{
    static const char *const known[] = { "restore_command", "archive_cleanup_command",
                                         "recovery_end_command", "recovery_min_apply_delay" };
    for (size_t i = 0; i < sizeof(known) / sizeof(known[0]); i++) {
        auto_free char *text = value_text(json_object_get(recovery, known[i]));
        if (text != NULL)
            put_parameter(builder, known[i], text);
    }
}

/* ---- command-line parameters ----------------------------------------------------------------- */

const json_t *parameters_find(const json_t *parameters, const char *name)
{
    const char *key;
    json_t *value;
    json_object_foreach ((json_t *)(uintptr_t)parameters, key, value) {
        if (strcasecmp(key, name) == 0 && !json_is_null(value))
            return value;
    }
    return NULL;
}

int64_t parameters_floor(const struct parameter_floors *floors, const char *name)
{
    const struct {
        const char *name;
        int64_t floor;
    } known[] = {
        { "max_connections", floors->max_connections },
        { "max_worker_processes", floors->max_worker_processes },
        { "max_wal_senders", floors->max_wal_senders },
        { "max_prepared_transactions", floors->max_prepared_transactions },
        { "max_locks_per_transaction", floors->max_locks_per_transaction },
    };
    for (size_t i = 0; i < sizeof(known) / sizeof(known[0]); i++)
        if (strcmp(known[i].name, name) == 0)
            return known[i].floor;
    return 0;
}

/* On a standby, raises `value` to the primary's; with less it would not start or would pause
 * replay. */
static int64_t raise_to_standby_minimum(const struct builder *builder, const char *name,
                                        int64_t value)
{
    int64_t floor = parameters_floor(&builder->node->floors, name);
    return !builder->node->primary && floor > value ? floor : value;
}

/* Warns about an invalid value and returns its replacement: the last valid value if known, because
 * the default might be too low for the data or for logical slots. */
static const char *replace_invalid_value(struct builder *builder, const struct command_line *row)
{
    const char *last = last_valid(builder, row->name);
    auto_text struct text what = text_newf(
        ERR_TEXT_MAX, "%s; using %s",
        row->kind == COMMAND_LINE_INT ? "not a number in the valid range" : "unsupported value",
        last != NULL ? "the last valid value" : "the default");
    warn_parameter(builder, row->name, text_str(&what));
    return last != NULL ? last : parameter_default(row, builder->version);
}

static void put_integer(struct builder *builder, const struct command_line *row, const char *text)
{
    char number[24];
    char *end;
    long long value = text == NULL ? 0 : strtoll(text, &end, 10);
    bool good =
        text != NULL && end != text && *end == '\0' && value >= row->min && value <= row->max;
    if (!good)
        value = strtoll(text == NULL ? parameter_default(row, builder->version)
                                     : replace_invalid_value(builder, row),
                        NULL, 10);
    value = raise_to_standby_minimum(builder, row->name, value);
    snprintf(number, sizeof(number), "%lld", value);
    put_parameter(builder, row->name, number);
}

static void put_non_integer(struct builder *builder, const struct command_line *row,
                            const char *text)
{
    bool truth;
    if (text == NULL) {
        put_parameter(builder, row->name, row->fallback);
        return;
    }
    switch (row->kind) {
    case COMMAND_LINE_BOOL:
        if (option_parse_bool(text, &truth)) {
            put_parameter(builder, row->name, truth ? "on" : "off");
            return;
        }
        break;
    case COMMAND_LINE_WAL_LEVEL:
        /* PostgreSQL reads the two old names as replica. */
        if (strcasecmp(text, "replica") == 0 || strcasecmp(text, "logical") == 0 ||
            strcasecmp(text, "hot_standby") == 0 || strcasecmp(text, "archive") == 0) {
            put_parameter(builder, row->name,
                          strcasecmp(text, "logical") == 0 ? "logical" : "replica");
            return;
        }
        break;
    case COMMAND_LINE_FORCED:
        if (option_parse_bool(text, &truth) && truth) {
            put_parameter(builder, row->name, row->fallback);
            return;
        }
        break;
    case COMMAND_LINE_INT:
        break;
    }
    put_parameter(builder, row->name, replace_invalid_value(builder, row));
}

static void put_command_line_parameters(struct builder *builder)
{
    const struct command_line *rows;
    size_t n = parameter_command_line_table(&rows);
    for (size_t i = 0; i < n; i++) {
        const json_t *configured = parameters_find(builder->settings->dcs_parameters, rows[i].name);
        auto_free char *text = value_text(configured);
        if (rows[i].kind == COMMAND_LINE_INT)
            put_integer(builder, &rows[i], text);
        else
            put_non_integer(builder, &rows[i], text);
    }
}

/* Sets wal_keep_size, or derives it from wal_keep_segments (16 MB each), its name before PostgreSQL
 * 13. */
static void put_wal_keep_size(struct builder *builder)
{
    const json_t *dcs_parameters = builder->settings->dcs_parameters;
    auto_free char *size = value_text(parameters_find(dcs_parameters, "wal_keep_size"));
    auto_free char *segments = value_text(parameters_find(dcs_parameters, "wal_keep_segments"));
    int64_t mb = 0;
    char text[32];
    if (size != NULL && (!option_parse_unit(size, "MB", &mb) || mb < 16)) {
        const char *last = last_valid(builder, "wal_keep_size");
        bool known = last != NULL && option_parse_unit(last, "MB", &mb);
        warn_parameter(builder, "wal_keep_size",
                       known ? "must be a size of at least 16MB; using the last valid value"
                             : "must be a size of at least 16MB; using 128MB");
    }
    if (size == NULL && segments != NULL)
        mb = strtoll(segments, NULL, 10) * 16;
    snprintf(text, sizeof(text), "%lldMB", mb < 16 || mb > 1 << 30 ? 128LL : (long long)mb);
    put_parameter(builder, "wal_keep_size", text);
}

/* ---- pgvigil's defaults and enforced values -------------------------------------------------- */

static void put_defaults(struct builder *builder, const struct config *config)
{
    struct tags tags;
    bool nostream = tags_from_json(config->tags, &tags, NULL) == ERR_OK && tags.nostream;
    /* A standby retries fetching WAL after this interval; PostgreSQL's default would add 5 s to
     * each failover. With nostream, each attempt runs restore_command. */
    put_parameter(builder, "wal_retrieve_retry_interval", nostream ? "2s" : "200ms");
    if (builder->version >= 170000)
        put_parameter(builder, "allow_alter_system", "off");
}

/* Sets pgBackRest's archive parameters. The user's own settings override them later. */
static void put_backup_parameters(struct builder *builder, const struct config *config)
{
    if (!config->backup.enabled)
        return;
    auto_free char *archive = backup_archive_command(config);
    auto_free char *restore = backup_restore_command(config, builder->node->needs_archive,
                                                     builder->node->newest_timeline);
    put_parameter(builder, "archive_mode", "on");
    put_parameter(builder, "archive_timeout", "60s");
    if (parameters_find(builder->settings->parameters, "archive_library") == NULL)
        put_parameter(builder, "archive_command", archive);
    put_parameter(builder, "restore_command", restore);
}

/* Turns off archiving, WAL restore and subscriptions in an isolated copy of a cluster, which would
 * otherwise use the original's archive and replication slots (E7). */
static void put_isolation_parameters(struct builder *builder)
{
    static const char *const commands[] = { "archive_command", "restore_command",
                                            "archive_cleanup_command", "recovery_end_command" };
    if (!builder->settings->isolated)
        return;
    for (size_t i = 0; i < sizeof(commands) / sizeof(commands[0]); i++)
        put_parameter(builder, commands[i], "");
    put_parameter(builder, "archive_mode", "off");
    put_parameter(builder, "max_logical_replication_workers", "0");
}

static void put_enforced_parameters(struct builder *builder, const struct config *config)
{
    char seconds[32], host[LIMIT_URL], number[16];
    int port = 5432;
    /* A fast stop waits for walsenders up to wal_sender_timeout (L2). */
    snprintf(seconds, sizeof(seconds), "%llds", (long long)builder->settings->ttl_s);
    put_parameter(builder, "wal_sender_timeout", seconds);
    put_parameter(builder, "wal_receiver_timeout", seconds);
    put_parameter(builder, "cluster_name", config->scope);
    put_wal_keep_size(builder);
    put_command_line_parameters(builder);
    if (config->postgresql.listen == NULL ||
        !config_split_address(config->postgresql.listen, 5432, host, &port))
        return;
    snprintf(number, sizeof(number), "%d", port);
    put_parameter(builder, "listen_addresses", host[0] == '\0' ? "*" : host);
    put_parameter(builder, "port", number);
}

static int compare_by_name(const void *a, const void *b)
{
    return strcmp(((const struct parameter *)a)->name, ((const struct parameter *)b)->name);
}

static bool is_command_line(const char *name)
{
    return parameter_find_command_line(name) != NULL || strcmp(name, "listen_addresses") == 0 ||
           strcmp(name, "port") == 0 || strcmp(name, "cluster_name") == 0;
}

void parameters_build(const struct settings *settings, const struct config *config,
                      const struct parameter_node *node, struct parameters *ret_parameters,
                      struct text *warnings)
{
    auto_json json_t *values = json_object();
    struct builder builder = {
        .settings = settings,
        .node = node,
        .version = node->server_version == 0 ? 170000 : node->server_version,
        .values = values,
        .warnings = warnings,
    };
    const char *name;
    json_t *value;
    size_t i = 0;

    put_defaults(&builder, config);
    put_backup_parameters(&builder, config);
    if (json_object_get(node->remote, "restore_command") != NULL) /* each retry runs it */
        put_parameter(&builder, "wal_retrieve_retry_interval", "2s");
    put_user_parameters(&builder, settings->parameters);
    put_recovery_parameters(&builder, settings->recovery_conf);
    put_recovery_parameters(&builder, node->remote);
    put_isolation_parameters(&builder);
    put_enforced_parameters(&builder, config);

    ret_parameters->n = json_object_size(values);
    ret_parameters->item = mem_array(ret_parameters->n, sizeof(struct parameter));
    json_object_foreach (values, name, value) {
        ret_parameters->item[i++] = (struct parameter){
            .name = mem_strdup(name),
            .value = mem_strdup(json_string_value(value)),
            .command_line = is_command_line(name),
        };
    }
    qsort(ret_parameters->item, ret_parameters->n, sizeof(struct parameter), compare_by_name);
}

void parameters_done(struct parameters *parameters)
{
    for (size_t i = 0; i < parameters->n; i++) {
        free(parameters->item[i].name);
        free(parameters->item[i].value);
    }
    free(parameters->item);
    *parameters = (struct parameters){ .n = 0 };
}

const char *parameters_get(const struct parameters *parameters, const char *name)
{
    for (size_t i = 0; i < parameters->n; i++)
        if (strcmp(parameters->item[i].name, name) == 0)
            return parameters->item[i].value;
    return NULL;
}
