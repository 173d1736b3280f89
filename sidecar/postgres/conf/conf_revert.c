#include "sidecar/postgres/conf/conf_revert.h"

#include <string.h>

#include "base/clean.h"
#include "settings/parameters.h"

static bool has_prefix(const char *name, const char *const *prefixes)
{
    for (; *prefixes != NULL; prefixes++)
        if (text_starts_with(name, *prefixes))
            return true;
    return false;
}

static bool in_scope(const struct revert_input *input, enum revert_scope scope, const char *name)
{
    /* Old values of these would break replication, durability, archiving or our own connection. */
    static const char *const never[] = { "synchronous_",
                                         "synchronized_",
                                         "primary_",
                                         "recovery_target",
                                         "listen_addresses",
                                         "port",
                                         "cluster_name",
                                         "wal_sender_timeout",
                                         "wal_receiver_timeout",
                                         "archive_command",
                                         "archive_library",
                                         "fsync",
                                         "full_page_writes",
                                         NULL };
    static const char *const startup[] = { "ssl",
                                           "log_directory",
                                           "log_file",
                                           "log_destination",
                                           "min_wal_size",
                                           "max_wal_size",
                                           "wal_consistency_checking",
                                           "restore_command",
                                           NULL };
    if (has_prefix(name, never) ||
        (input->keep_socket && strcmp(name, "unix_socket_directories") == 0))
        return false;
    if (scope >= REVERT_ALL && input->started)
        return true;
    if (scope >= REVERT_STARTUP && (has_prefix(name, startup) || strchr(name, '.') != NULL))
        return true;
    return scope >= REVERT_RESTART && parameters_needs_restart(name);
}

static void omit_missing_library(json_t *values, const char *reason)
{
    const char *list = json_string_value(json_object_get(values, "shared_preload_libraries"));
    auto_text struct text kept = text_new(LIMIT_FILE);
    bool found = false;
    while (list != NULL && *list != '\0') {
        auto_text struct text quoted = text_new(LIMIT_FILE);
        const char *name = list + strspn(list, " \"");
        size_t len = strcspn(list, ",");
        text_addf(&quoted, "file \"%.*s\"", (int)strcspn(name, ", \""), name);
        if (strstr(reason, text_str(&quoted)) != NULL)
            found = true;
        else
            text_addf(&kept, "%s%.*s", kept.len > 0 ? "," : "", (int)len, list);
        list += len + (list[len] == ',');
    }
    if (found)
        json_object_set_new(values, "shared_preload_libraries", json_string(text_str(&kept)));
}

/* SSL is deliberately not turned off on a guess. */
static void omit_blamed(json_t *values, const char *reason)
{
    omit_missing_library(values, reason);
    if (strstr(reason, "could not map anonymous shared memory") == NULL)
        return;
    json_object_del(values, "shared_buffers");
    json_object_del(values, "huge_pages");
}

json_t *revert_apply(const struct revert_input *input, enum revert_scope scope)
{
    json_t *values = json_object();
    const char *name;
    json_t *value;
    json_object_foreach (input->wanted, name, value) {
        if (input->good == NULL || !in_scope(input, scope, name))
            json_object_set(values, name, value);
    }
    json_object_foreach (input->good, name, value) {
        if (in_scope(input, scope, name))
            json_object_set(values, name, value);
    }
    if (scope == REVERT_BLAMED && !input->started)
        omit_blamed(values, input->reason);
    return values;
}

json_t *revert_rejected(const struct revert_input *input, enum revert_scope scope)
{
    auto_json json_t *used = revert_apply(input, scope);
    json_t *rejected = json_object();
    const char *name;
    json_t *value;
    json_object_foreach (input->wanted, name, value) {
        if (!json_equal(value, json_object_get(used, name)))
            json_object_set(rejected, name, value);
    }
    json_object_foreach (used, name, value) {
        if (json_object_get(input->wanted, name) == NULL)
            json_object_set_new(rejected, name, json_null());
    }
    return rejected;
}

enum revert_scope revert_next(const struct revert_input *input, enum revert_scope failed)
{
    auto_json json_t *tried = revert_apply(input, failed);
    for (int scope = (int)failed + 1; scope < REVERT_MAX; scope++) {
        auto_json json_t *values = revert_apply(input, (enum revert_scope)scope);
        if (!json_equal(values, tried))
            return (enum revert_scope)scope;
    }
    return REVERT_NONE;
}
