#include "config_read.h"

#include <dirent.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clean.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "settings/option.h"
#include "settings/yaml.h"
#include "json/json.h"

/* ---- files -------------------------------------------------------------------------- */

static enum err_code read_file(const char *path, json_t **ret_tree, struct text *warnings,
                               struct err *err)
{
    auto_text struct text bytes = text_new(LIMIT_FILE);
    auto_json json_t *tree = NULL;
    enum err_code code = file_read(path, &bytes, err);
    if (code == ERR_OK)
        code = yaml_parse_hand_edited(text_str(&bytes), bytes.len, path, &tree, warnings, err);
    if (code != ERR_OK)
        return code;
    if (!json_is_object(tree))
        return err_set(err, ERR_INVALID, "%s: not a mapping of sections", path);
    *ret_tree = take(tree);
    return ERR_OK;
}

static int is_yaml_file(const struct dirent *entry)
{
    const char *dot = strrchr(entry->d_name, '.');
    return entry->d_name[0] != '.' && dot != NULL &&
           (strcmp(dot, ".yml") == 0 || strcmp(dot, ".yaml") == 0);
}

static int compare_by_name(const struct dirent **a, const struct dirent **b)
{
    return strcmp((*a)->d_name, (*b)->d_name);
}

static enum err_code merge_file(const char *directory, const char *name, json_t *tree,
                                struct text *warnings, struct err *err)
{
    auto_text struct text path = text_new(LIMIT_PATH);
    auto_json json_t *part = NULL;
    text_addf(&path, "%s/%s", directory, name);
    enum err_code code = read_file(text_str(&path), &part, warnings, err);
    if (code == ERR_OK)
        json_object_update_recursive(tree, part);
    return code;
}

static enum err_code read_directory(const char *path, json_t **ret_tree, struct text *warnings,
                                    struct err *err)
{
    struct dirent **entries;
    auto_json json_t *tree = json_object();
    enum err_code code = ERR_OK;
    int n = scandir(path, &entries, is_yaml_file, compare_by_name);
    if (n < 0)
        return err_errno(err, errno, "could not read directory %s", path);
    for (int i = 0; i < n; i++) {
        if (code == ERR_OK)
            code = merge_file(path, entries[i]->d_name, tree, warnings, err);
        free(entries[i]);
    }
    free(entries);
    if (code == ERR_OK && n == 0)
        code = err_set(err, ERR_NOT_FOUND, "%s: contains no *.yml files", path);
    if (code == ERR_OK)
        *ret_tree = take(tree);
    return code;
}

enum err_code config_read_files(const char *path, json_t **ret_tree, struct text *warnings,
                                struct err *err)
{
    struct stat status;
    if (stat(path, &status) < 0) {
        int failure = errno;
        enum err_code code = err_errno(err, failure, "configuration %s", path);
        if (failure != ENOENT)
            return code;
        return err_set(err, ERR_NOT_FOUND, "configuration %s: no such file", path);
    }
    return S_ISDIR(status.st_mode) ? read_directory(path, ret_tree, warnings, err)
                                   : read_file(path, ret_tree, warnings, err);
}

/* ---- older names -------------------------------------------------------------------- */

/* Returns a section of the tree (borrowed), and creates it if it is missing or null. Returns NULL
 * if the value is not an object. */
static json_t *get_or_create_section(json_t *parent, const char *key, size_t key_len)
{
    json_t *section = json_object_getn(parent, key, key_len);
    if (section != NULL && !json_is_null(section))
        return json_is_object(section) ? section : NULL;
    section = json_object();
    json_object_setn_new(parent, key, key_len, section);
    return section;
}

void config_rename_aliases(json_t *tree)
{
    static const struct {
        const char *section, *old, *now;
    } aliases[] = {
        { "postgresql", "create_replica_method", "create_replica_methods" },
        { "bootstrap", "post_init", "post_bootstrap" },
    };
    for (size_t i = 0; i < sizeof(aliases) / sizeof(aliases[0]); i++) {
        json_t *section = json_object_get(tree, aliases[i].section);
        json_t *value = json_object_get(section, aliases[i].old);
        if (value == NULL)
            continue;
        if (json_object_get(section, aliases[i].now) == NULL)
            json_object_set(section, aliases[i].now, value);
        json_object_del(section, aliases[i].old);
    }
}

/* Converts the `auth: user:password` of older Patroni files to an `authentication` section.
 * Ignoring it would leave the API unprotected. */
static enum err_code split_auth(json_t *tree, const char *section_name, struct err *err)
{
    json_t *section = json_object_get(tree, section_name);
    const json_t *auth = json_object_get(section, "auth");
    const char *text = json_string_value(auth);
    const char *colon = text != NULL ? strchr(text, ':') : NULL;
    if (auth == NULL)
        return ERR_OK;
    if (colon == NULL)
        return err_set(err, ERR_INVALID, "%s.auth: expected user:password (the value is not shown)",
                       section_name);
    json_t *login = get_or_create_section(section, "authentication", strlen("authentication"));
    if (login != NULL && json_object_size(login) == 0) {
        json_object_set_new(login, "username", json_stringn(text, (size_t)(colon - text)));
        json_object_set_new(login, "password", json_string(colon + 1));
    }
    json_object_del(section, "auth");
    return ERR_OK;
}

enum err_code config_split_auth(json_t *tree, struct err *err)
{
    enum err_code code = split_auth(tree, "restapi", err);
    return code == ERR_OK ? split_auth(tree, "ctl", err) : code;
}

/* ---- environment -------------------------------------------------------------------- */

static const char *const prefixes[] = { "PGVIGIL_", "PATRONI_" };
enum { PREFIXES = 2 };

/* Returns a copy of PGVIGIL_<name> or else PATRONI_<name>, or NULL. `unset` removes the variable
 * under each prefix that is tried. */
static char *read_env_variable(const char *name, int n_prefixes, bool unset)
{
    char *found = NULL;
    for (int i = 0; i < n_prefixes; i++) {
        auto_text struct text variable = text_newf(LIMIT_NAME * 2, "%s%s", prefixes[i], name);
        const char *value = getenv(text_str(&variable));
        if (value == NULL)
            continue;
        if (found == NULL && value[0] != '\0')
            found = mem_strdup(value);
        if (unset)
            unsetenv(text_str(&variable));
    }
    return found;
}

enum err_code config_read_yaml_variable(bool unset, json_t **ret_tree, struct err *err)
{
    auto_free char *yaml = read_env_variable("CONFIGURATION", PREFIXES, unset);
    auto_json json_t *tree = NULL;
    if (yaml == NULL) {
        *ret_tree = json_object();
        return ERR_OK;
    }
    enum err_code code =
        yaml_parse_hand_edited(yaml, strlen(yaml), "PGVIGIL_CONFIGURATION", &tree, NULL, err);
    if (code == ERR_OK && !json_is_object(tree))
        code = err_set(err, ERR_INVALID, "PGVIGIL_CONFIGURATION: not a mapping of sections");
    if (code == ERR_OK)
        *ret_tree = take(tree);
    return code;
}

/* As in Patroni, lists and mappings are YAML whose outer brackets are optional, as in 'a:1','b:2'
 * or A: b, C: d. Returns the brackets to add, or "" if none are needed. Returns NULL if the value
 * is not YAML but a string or a plain list such as a,b,c. */
static const char *missing_brackets(const struct option *option, const char *text)
{
    if (option->type == OPTION_LIST)
        return text[0] == '[' || text[0] == '-' ? "" : strchr("'\"", text[0]) != NULL ? "[]" : NULL;
    if (option->type != OPTION_TREE)
        return NULL;
    bool bare = option->shape == OPTION_OBJECT && text[0] != '{' && strchr(text, '\n') == NULL;
    return bare ? "{}" : "";
}

static enum err_code parse_env_value(const struct option *option, const char *text,
                                     json_t **ret_value, struct err *err)
{
    const char *brackets = missing_brackets(option, text);
    if (brackets != NULL) {
        auto_text struct text yaml = text_newf(LIMIT_FILE, "%.1s%s%.1s", brackets, text,
                                               brackets[0] != '\0' ? brackets + 1 : "");
        return yaml_parse(text_str(&yaml), yaml.len, option->env, ret_value, err);
    }
    *ret_value = json_string(text);
    if (*ret_value == NULL)
        return err_set(err, ERR_INVALID, "environment: %s: not UTF-8", option->env);
    return ERR_OK;
}

static enum err_code set_at_option_path(json_t *tree, const struct option *option, json_t *value,
                                        struct err *err)
{
    const char *path = option->path;
    size_t len = strcspn(path, ".");
    for (; path[len] != '\0'; len = strcspn(path, ".")) {
        tree = get_or_create_section(tree, path, len);
        if (tree == NULL) {
            json_decref(value);
            return err_set(err, ERR_INVALID, "%.*s: expected a section with keys",
                           (int)(path + len - option->path), option->path);
        }
        path += len + 1;
    }
    json_object_set_new(tree, path, value);
    return ERR_OK;
}

/* Returns how many of `prefixes` apply to the option. Options under `pgvigil` have no PATRONI_
 * form, because PATRONI_ETCD_* means Patroni's etcd v2 section. */
static int count_env_prefixes(const struct option *option)
{
    return text_starts_with(option->path, "pgvigil.") ? 1 : PREFIXES;
}

enum err_code config_read_environment(json_t *tree, bool unset, struct err *err)
{
    struct option_table table = config_options();
    for (size_t i = 0; i < table.n; i++) {
        const struct option *option = &table.rows[i];
        if (option->env == NULL)
            continue;
        auto_free char *text = read_env_variable(option->env, count_env_prefixes(option), unset);
        json_t *value;
        if (text == NULL)
            continue;
        enum err_code code = parse_env_value(option, text, &value, err);
        if (code == ERR_OK)
            code = set_at_option_path(tree, option, value, err);
        if (code != ERR_OK)
            return code;
    }
    return ERR_OK;
}

/* Returns true if prefixes[prefix] + `name` is an environment variable that pgvigil reads. */
static bool is_known_variable(int prefix, const char *name)
{
    struct option_table table = config_options();
    if (strcmp(name, "CONFIGURATION") == 0 || strcmp(name, "GRACE") == 0 ||
        strcmp(name, "WORKLOAD_NICE") == 0) /* the guard reads the last two */
        return true;
    for (size_t i = 0; i < table.n; i++)
        if (table.rows[i].env != NULL && strcmp(table.rows[i].env, name) == 0 &&
            prefix < count_env_prefixes(&table.rows[i]))
            return true;
    return false;
}

void config_warn_environment(struct text *warnings)
{
    for (char *const *variable = environ; *variable != NULL; variable++)
        for (int i = 0; i < PREFIXES; i++) {
            char name[LIMIT_NAME * 2];
            size_t len = strcspn(*variable, "=");
            if (!text_starts_with(*variable, prefixes[i]) || len >= sizeof(name))
                continue;
            memcpy(name, *variable, len);
            name[len] = '\0';
            if (!is_known_variable(i, name + strlen(prefixes[i])))
                text_addf(warnings, "environment: %s: unknown, ignored\n", name);
        }
}
