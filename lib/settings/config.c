#include "settings/config.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/mem.h"
#include "base/text.h"
#include "config_read.h"
#include "config_sections.h"
#include "settings/backup.h"
#include "settings/password.h"
#include "settings/refused.h"
#include "json/json.h"

static enum err_code read_config_tree(const char *path, bool unset, json_t **ret_tree,
                                      struct text *warnings, struct err *err)
{
    auto_json json_t *tree = NULL;
    enum err_code code = path == NULL ? config_read_yaml_variable(unset, &tree, err)
                                      : config_read_files(path, &tree, warnings, err);
    if (code == ERR_OK)
        code = config_read_environment(tree, unset, err);
    if (code == ERR_OK) {
        config_rename_aliases(tree);
        config_normalize_watchdog_mode(tree);
        *ret_tree = take(tree);
    }
    return code;
}

static enum err_code set_fields_from_tree(struct config *config, const char *name, struct err *err)
{
    struct option_table table = config_options();
    for (size_t i = 0; i < table.n; i++) {
        const struct option *option = &table.rows[i];
        const json_t *value = json_at_path(config->tree, option->path);
        enum err_code code = option_set(option, config, value, err);
        if (code != ERR_OK)
            return err_wrap(err, "%s: %s", name, option->path);
    }
    config->postgresql.tree = json_incref(json_object_get(config->tree, "postgresql"));
    config->bootstrap.tree = json_incref(json_object_get(config->tree, "bootstrap"));
    return ERR_OK;
}

/* Warns about unknown keys, except the user-named sections of bootstrap and replica methods. */
static void warn_unknown_keys(const struct config *config, const char *name, struct text *warnings)
{
    auto_json json_t *tree = json_deep_copy(config->tree);
    const struct text_list *methods = &config->postgresql.create_replica_methods;
    for (size_t i = 0; i < methods->n; i++)
        json_object_del(json_object_get(tree, "postgresql"), methods->item[i]);
    json_object_del(json_object_get(tree, "bootstrap"), config->bootstrap.method);
    option_check_unknown(option_table(), tree, OPTION_FILE, name, warnings);
}

/* As in Patroni, postgresql.name counts unless the file or the environment sets name. */
static void move_postgresql_name(json_t *tree)
{
    json_t *section = json_object_get(tree, "postgresql"), *name = json_object_get(section, "name");
    if (name != NULL && json_object_get(tree, "name") == NULL)
        json_object_set(tree, "name", name);
    json_object_del(section, "name");
}

static void skip_refused_keys(struct config *config, const char *name)
{
    auto_text struct text problems = text_new(LIMIT_FILE);
    refused_remove_local(config->tree, name, &problems);
    if (problems.len > 0)
        config->refused = mem_strdup(text_str(&problems));
}

static enum err_code read_config(struct config *config, const char *path, const char *name,
                                 bool unset, struct text *warnings, struct err *err)
{
    enum err_code code = read_config_tree(path, unset, &config->tree, warnings, err);
    move_postgresql_name(config->tree);
    skip_refused_keys(config, name);
    if (code == ERR_OK && config_split_auth(config->tree, err) != ERR_OK)
        code = err_wrap(err, "%s", name);
    if (code == ERR_OK)
        code = set_fields_from_tree(config, name, err);
    return code == ERR_OK ? config_resolve_paths(config, err) : code;
}

enum err_code config_load(const char *path, bool witness, bool unset, struct config **ret_config,
                          struct text *warnings, struct err *err)
{
    const char *name = path == NULL ? "environment (no file was given)" : path;
    struct config *config = mem_struct(struct config);
    enum err_code code = read_config(config, path, name, unset, warnings, err);
    if (code == ERR_OK) {
        warn_unknown_keys(config, name, warnings);
        config_warn_environment(warnings);
        code = config_complete(config, witness, warnings, err);
        if (code != ERR_OK)
            err_wrap(err, "%s", name);
    }
    if (code != ERR_OK) {
        config_free(config);
        return code;
    }
    *ret_config = config;
    return ERR_OK;
}

static enum err_code load_partial_config(const char *path,
                                         enum err_code (*complete)(struct config *, struct err *),
                                         struct config **ret_config, struct err *err)
{
    struct config *config = mem_struct(struct config);
    const char *name = path == NULL ? "environment" : path;
    enum err_code code = read_config(config, path, name, false, NULL, err);
    if (code == ERR_OK && complete(config, err) != ERR_OK)
        code = err_wrap(err, "%s", name);
    if (code != ERR_OK) {
        config_free(config);
        return code;
    }
    *ret_config = config;
    return ERR_OK;
}

enum err_code config_load_ctl(const char *path, struct config **ret_config, struct err *err)
{
    return load_partial_config(path, config_complete_ctl, ret_config, err);
}

enum err_code config_load_backup(const char *path, struct config **ret_config, struct err *err)
{
    return load_partial_config(path, config_complete_backup, ret_config, err);
}

static void free_members(struct config_managed_etcd *managed)
{
    for (size_t i = 0; i < managed->n; i++) {
        struct config_member *member = &managed->members[i];
        free(member->name);
        free(member->peer_url);
        free(member->client_url);
        free(member->api_url);
    }
}

struct config *config_free(struct config *config)
{
    if (config == NULL)
        return NULL;
    option_done(config_options(), config);
    json_decref(config->postgresql.tree);
    json_decref(config->bootstrap.tree);
    json_decref(config->tree);
    free_members(&config->managed);
    text_list_done(&config->etcd.endpoints);
    text_list_done(&config->restapi.headers);
    password_free(config->restapi.previous_password);
    password_free(config->ctl.previous_password);
    password_free(config->postgresql.superuser.previous_password);
    password_free(config->postgresql.replication.previous_password);
    password_free(config->postgresql.rewind.previous_password);
    free(config->postgresql.superuser.krbsrvname);
    free(config->postgresql.rewind.krbsrvname);
    free(config->refused);
    free(config->prefix);
    free(config->managed.marker_dir);
    free(config);
    return NULL;
}

/* Returns true if the section is equal in both configurations, or missing from both. */
static bool same_section(const struct config *former, const struct config *config, const char *path)
{
    const json_t *one = json_at_path(former->tree, path);
    const json_t *other = json_at_path(config->tree, path);
    return one == NULL || other == NULL ? one == other : json_equal(one, other) != 0;
}

static bool is_read_only_at_start(const struct config *config, const char *key)
{
    static const char *const reloaded[] = { "pgvigil.roles_file", "pgvigil.upgrade_program",
                                            "pgvigil.check_addresses" };
    static const char *const prefixes[] = {
        "pgvigil.",
        "etcd3.",
        "log.type",
        "restapi.listen",
        "restapi.verify_client",
        "ctl.cacert",
        "ctl.certfile",
        "ctl.keyfile",
        "ctl.insecure",
        "postgresql.bin_",
        "postgresql.config_dir",
        "postgresql.pgpass",
    };
    for (size_t i = 0; i < sizeof(reloaded) / sizeof(reloaded[0]); i++)
        if (text_equal(key, reloaded[i]))
            return false;
    for (size_t i = 0; i < sizeof(prefixes) / sizeof(prefixes[0]); i++)
        if (text_starts_with(key, prefixes[i]))
            return true;
    /* Without ctl.cacert, this is also the CA for the requests to other members. */
    return text_equal(key, "restapi.cafile") && config->ctl.cacert == NULL;
}

void config_list_restart_keys(const struct config *startup, const struct config *config,
                              struct text *to)
{
    const struct option_table table = option_table();
    bool switches_https = (startup->restapi.certfile == NULL) != (config->restapi.certfile == NULL);
    for (size_t i = 0; i < table.n; i++) {
        const char *key = table.rows[i].path;
        bool fixed = is_read_only_at_start(config, key) ||
                     (switches_https && text_equal(key, "restapi.certfile"));
        /* Stating the default changes nothing that runs. */
        if (text_equal(key, "pgvigil.tls.mode") && startup->tls.mode == config->tls.mode)
            continue;
        if (fixed && !same_section(startup, config, key))
            text_addf(to, "%s%s", to->len > 0 ? ", " : "", key);
    }
}

const char *config_changed_identity_key(const struct config *former, const struct config *config)
{
    const struct {
        const char *path, *former, *now;
    } rows[] = {
        { "name", former->name, config->name },
        { "scope or namespace", former->prefix, config->prefix },
        { "postgresql.data_dir", former->postgresql.data_dir, config->postgresql.data_dir },
        { "pgvigil.state_dir", former->state_dir, config->state_dir },
        { "pgvigil.tls.mode", former->tls.mode == CONFIG_TLS_OFF ? "off" : "",
          config->tls.mode == CONFIG_TLS_OFF ? "off" : "" },
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++)
        if (!text_equal(rows[i].former, rows[i].now))
            return rows[i].path;
    return NULL;
}
