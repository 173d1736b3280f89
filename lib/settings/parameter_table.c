#include "parameter_table.h"

#include <string.h>
#include <strings.h>

#include "base/limits.h"
#include "base/text.h"
#include "known_parameter.h"
#include "settings/parameters.h"

static const struct command_line command_lines[] = {
    { "hot_standby", COMMAND_LINE_FORCED, "on", 0, 0 },
    { "max_connections", COMMAND_LINE_INT, "100", 25, 262143 },
    { "max_locks_per_transaction", COMMAND_LINE_INT, "64", 32, INT32_MAX },
    { "max_prepared_transactions", COMMAND_LINE_INT, "0", 0, 262143 },
    { "max_replication_slots", COMMAND_LINE_INT, "10", 4, 262143 },
    { "max_wal_senders", COMMAND_LINE_INT, "10", 3, 262143 },
    { "max_worker_processes", COMMAND_LINE_INT, "8", 2, 262143 },
    { "track_commit_timestamp", COMMAND_LINE_BOOL, "off", 0, 0 },
    { "wal_level", COMMAND_LINE_WAL_LEVEL, "replica", 0, 0 },
    { "wal_log_hints", COMMAND_LINE_FORCED, "on", 0, 0 },
};

size_t parameter_command_line_table(const struct command_line **ret_rows)
{
    *ret_rows = command_lines;
    return sizeof(command_lines) / sizeof(command_lines[0]);
}

const struct command_line *parameter_find_command_line(const char *name)
{
    for (size_t i = 0; i < sizeof(command_lines) / sizeof(command_lines[0]); i++)
        if (strcmp(command_lines[i].name, name) == 0)
            return &command_lines[i];
    return NULL;
}

/* PostgreSQL 19 needs twice the setting for the same number of locks. */
const char *parameter_default(const struct command_line *row, int version)
{
    return version >= 190000 && strcmp(row->name, "max_locks_per_transaction") == 0 ? "128"
                                                                                    : row->fallback;
}

bool parameter_is_dcs_only(const char *name)
{
    return parameter_find_command_line(name) != NULL || strcmp(name, "wal_keep_size") == 0 ||
           strcmp(name, "wal_keep_segments") == 0;
}

const char *parameter_refusal_reason(const char *name)
{
    static const struct {
        const char *name, *why;
    } refused[] = {
        { "listen_addresses", "ignored: set from postgresql.listen" },
        { "port", "ignored: set from postgresql.listen" },
        { "cluster_name", "ignored: set from scope" },
        { "data_directory", "ignored: set from postgresql.data_dir" },
        { "config_file", "ignored: managed by pgvigil" },
        { "primary_conninfo", "ignored: pgvigil sets it to follow the leader" },
        { "primary_slot_name", "ignored: managed by pgvigil" },
        { "promote_trigger_file", "ignored: pgvigil controls promotion" },
        { "wal_sender_timeout", "ignored: set from ttl" },
        { "wal_receiver_timeout", "ignored: set from ttl" },
    };
    for (size_t i = 0; i < sizeof(refused) / sizeof(refused[0]); i++)
        if (strcmp(refused[i].name, name) == 0)
            return refused[i].why;
    return text_starts_with(name, "recovery_target") ? "ignored: managed by pgvigil" : NULL;
}

void parameter_add_place(struct text *to, const char *key, bool dynamic)
{
    const struct known_parameter *known = known_parameter(key);
    if (strcmp(key, "parameters") == 0)
        text_add(to, "; PostgreSQL's parameters belong in postgresql.parameters");
    if (known == NULL)
        return;
    const char *refusal = parameter_refusal_reason(known->name);
    bool recovery = strcmp(key, "restore_command") == 0 || text_starts_with(key, "recovery_min_");
    if (refusal != NULL) {
        text_addf(to, "; as a PostgreSQL parameter it is %s", refusal);
        return;
    }
    text_addf(to, "; this PostgreSQL parameter belongs in postgresql.%s",
              recovery ? "recovery_conf" : "parameters");
    if (dynamic)
        text_addf(to, " (pgvigilctl edit-config %s%s=VALUE)",
                  recovery ? "-s postgresql.recovery_conf." : "-p ", known->name);
}

const char *parameters_weak_commit_level(const char *value)
{
    static const char *const off[] = { "off", "false", "no", "0" };
    for (size_t i = 0; value != NULL && i < sizeof(off) / sizeof(off[0]); i++)
        if (strcasecmp(value, off[i]) == 0)
            return "off";
    if (value != NULL && strcasecmp(value, "local") == 0)
        return "local";
    return value != NULL && strcasecmp(value, "remote_write") == 0 ? "remote_write" : NULL;
}

bool parameters_needs_restart(const char *name)
{
    const struct known_parameter *known = known_parameter(name);
    return known != NULL && known->restart;
}

bool parameters_may_hold_secret(const char *name)
{
    const struct known_parameter *known = known_parameter(name);
    return known == NULL || known->kind == PARAMETER_TEXT;
}

char *parameters_format_value(const char *name, const char *value)
{
    const struct known_parameter *known = known_parameter(name);
    struct text text = text_new(LIMIT_FILE);
    if (known == NULL || !known_parameter_format(known, value, &text))
        text_add(&text, value);
    return text_take(&text);
}
