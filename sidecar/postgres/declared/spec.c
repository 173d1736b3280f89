#include "sidecar/postgres/declared/spec.h"

#include <stdlib.h>
#include <string.h>

#include "base/limits.h"
#include "base/list.h"
#include "base/mem.h"
#include "settings/password.h"

enum value_type {
    VALUE_NAME,
    VALUE_TEXT,
    VALUE_BOOL,
    VALUE_LIMIT,
    VALUE_LIST,
    VALUE_POLICY,
    VALUE_PROVIDER
};

struct key {
    const char *name;
    enum value_type type;
};

static const struct key file_keys[] = {
    { "roles", VALUE_LIST },
    { "databases", VALUE_LIST },
    { "revision", VALUE_NAME },
    { NULL },
};

static const struct key role_keys[] = {
    { "name", VALUE_NAME },
    { "login", VALUE_BOOL },
    { "superuser", VALUE_BOOL },
    { "createdb", VALUE_BOOL },
    { "createrole", VALUE_BOOL },
    { "replication", VALUE_BOOL },
    { "bypassrls", VALUE_BOOL },
    { "inherit", VALUE_BOOL },
    { "connection_limit", VALUE_LIMIT },
    { "in_roles", VALUE_LIST },
    { "password", VALUE_TEXT },
    { "password_file", VALUE_TEXT },
    { "password_policy", VALUE_POLICY },
    { "password_only", VALUE_BOOL },
    { "keep_existing", VALUE_BOOL },
    { "password_error", VALUE_TEXT },
    { NULL },
};

static const struct key database_keys[] = {
    { "name", VALUE_NAME },
    { "owner", VALUE_NAME },
    { "encoding", VALUE_NAME },
    { "locale", VALUE_NAME },
    { "locale_provider", VALUE_PROVIDER },
    { "template", VALUE_NAME },
    { "extensions", VALUE_LIST },
    { "after_bootstrap", VALUE_BOOL },
    { NULL },
};

static const struct key extension_keys[] = {
    { "name", VALUE_NAME },
    { "schema", VALUE_NAME },
    { "version", VALUE_NAME },
    { NULL },
};

static bool is_one_of(const char *name, const char *const *names)
{
    for (; *names != NULL; names++)
        if (text_equal(name, *names))
            return true;
    return false;
}

/* ---- checks ---- */

/* True for a string of 1 to 63 bytes. PostgreSQL would truncate a longer identifier. */
static bool is_valid_identifier(const json_t *value)
{
    size_t len = json_string_length(value);
    return len > 0 && len < LIMIT_NAME && strlen(json_string_value(value)) == len;
}

static_assert(LIMIT_DECLARED == 4096, "the message below names it");

/* Returns what the value should have been, for an error message; NULL if it is valid. */
static const char *describe_type_mismatch(const json_t *value, enum value_type type)
{
    static const char *const policies[] = { "always", "on-change", NULL };
    static const char *const providers[] = { "libc", "icu", "builtin", NULL };
    json_int_t number = json_integer_value(value);
    switch (type) {
    case VALUE_NAME:
        return is_valid_identifier(value) ? NULL : "a string of 1 to 63 bytes";
    case VALUE_TEXT:
        return json_is_string(value) ? NULL : "a string";
    case VALUE_BOOL:
        return json_is_boolean(value) ? NULL : "true or false";
    case VALUE_LIMIT:
        return json_is_integer(value) && number >= -1 && number <= INT32_MAX
                   ? NULL
                   : "a number of connections, or -1";
    case VALUE_LIST:
        return json_is_array(value) && json_array_size(value) <= LIMIT_DECLARED
                   ? NULL
                   : "a list of at most 4096 entries";
    case VALUE_POLICY:
        return is_one_of(json_string_value(value), policies) ? NULL : "always or on-change";
    case VALUE_PROVIDER:
        return is_one_of(json_string_value(value), providers) ? NULL : "libc, icu or builtin";
    }
    return NULL;
}

static enum err_code check_keys(json_t *entry, const struct key *keys, struct err *err)
{
    const char *name;
    json_t *value;
    if (!json_is_object(entry))
        return err_set(err, ERR_INVALID, "expected a mapping");
    json_object_foreach (entry, name, value) {
        const struct key *key = keys;
        while (key->name != NULL && strcmp(key->name, name) != 0)
            key++;
        if (key->name == NULL)
            return err_set(err, ERR_INVALID, "unknown key \"%.40s\"; see docs/configure/roles.md",
                           name);
        if (!json_is_null(value) && describe_type_mismatch(value, key->type) != NULL)
            return err_set(err, ERR_INVALID, "%s must be %s", name,
                           describe_type_mismatch(value, key->type));
    }
    return ERR_OK;
}

static enum err_code check_entry(const json_t *list, size_t at, const struct key *keys,
                                 struct err *err)
{
    json_t *entry = json_array_get(list, at);
    enum err_code code = check_keys(entry, keys, err);
    if (code != ERR_OK)
        return code;
    if (json_string_at(entry, "name") == NULL)
        return err_set(err, ERR_INVALID, "entry %zu has no name", at + 1);
    for (size_t i = 0; i < at; i++)
        if (text_equal(json_string_at(json_array_get(list, i), "name"),
                       json_string_at(entry, "name")))
            return err_set(err, ERR_INVALID, "it is declared twice; remove one entry");
    return ERR_OK;
}

static enum err_code check_role(const json_t *entry, const char *const *reserved, struct err *err)
{
    static const char *const keywords[] = { "public", "none", NULL };
    const char *name = json_string_at(entry, "name");
    if (is_one_of(name, reserved) || is_one_of(name, keywords) || text_starts_with(name, "pg_") ||
        text_starts_with(name, "pgvigil_"))
        return err_set(err, ERR_INVALID, "the name is reserved; choose another");
    if (json_string_at(entry, "password") != NULL && json_string_at(entry, "password_file") != NULL)
        return err_set(err, ERR_INVALID, "set either password or password_file");
    size_t at;
    const json_t *group;
    json_array_foreach (json_object_get(entry, "in_roles"), at, group) {
        if (!is_valid_identifier(group))
            return err_set(err, ERR_INVALID, "in_roles must contain names of 1 to 63 bytes");
        if (is_one_of(json_string_value(group), reserved))
            return err_set(err, ERR_INVALID, "in_roles: \"%s\" is reserved; remove it",
                           json_string_value(group));
    }
    return ERR_OK;
}

static enum err_code check_database(const json_t *entry, struct err *err)
{
    static const char *const reserved[] = { "postgres", "template0", "template1", NULL };
    if (is_one_of(json_string_at(entry, "name"), reserved))
        return err_set(err, ERR_INVALID, "the name is reserved; choose another");
    if (json_string_at(entry, "locale_provider") != NULL && json_string_at(entry, "locale") == NULL)
        return err_set(err, ERR_INVALID, "locale_provider requires a locale");
    return ERR_OK;
}

/* ---- tasks ---- */

static struct task *add_task(struct declared_spec *spec, enum task_kind kind, const char *name,
                             const json_t *entry)
{
    struct task *task = list_append(spec->tasks, spec->n, spec->capacity);
    *task = (struct task){ .kind = kind, .name = name != NULL ? name : "", .entry = entry };
    return task;
}

static void add_memberships(struct declared_spec *spec, enum task_kind kind, struct task role)
{
    size_t at;
    const json_t *group;
    if (role.kind != TASK_ROLE || role.problem != NULL ||
        task_bool_option(&role, "password_only", false))
        return;
    if (kind == TASK_REVOKE) {
        add_task(spec, kind, role.name, role.entry);
        return;
    }
    json_array_foreach (json_object_get(role.entry, "in_roles"), at, group)
        add_task(spec, kind, role.name, role.entry)->item = json_string_value(group);
}

/* Adds tasks for all roles, then revocations, then grants, so that the order of entries does not
 * matter and a membership can be reversed. */
static void add_roles(struct declared_spec *spec, const json_t *roles, const char *const *reserved)
{
    size_t at;
    const json_t *entry;
    struct err err;
    if (json_array_size(roles) > 0)
        add_task(spec, TASK_RECORD_TABLES, NULL, NULL);
    json_array_foreach (roles, at, entry) {
        const char *name = json_string_at(entry, "name");
        struct task *role = add_task(spec, TASK_ROLE, name, entry);
        if (check_entry(roles, at, role_keys, &err) != ERR_OK ||
            check_role(entry, reserved, &err) != ERR_OK)
            role->problem = mem_strdup(err.text);
        else if (task_has_password(role))
            add_task(spec, TASK_PASSWORD, name, entry)->problem =
                mem_strdup(json_string_at(entry, "password_error"));
    }
    size_t n = spec->n;
    for (size_t i = 0; i < n; i++)
        add_memberships(spec, TASK_REVOKE, spec->tasks[i]);
    for (size_t i = 0; i < n; i++)
        add_memberships(spec, TASK_GRANT, spec->tasks[i]);
}

static void add_extensions(struct declared_spec *spec, const char *database, json_t *extensions)
{
    struct err err;
    for (size_t at = 0; at < json_array_size(extensions); at++) {
        json_t *entry = json_array_get(extensions, at);
        if (json_is_string(entry)) {
            entry = json_pack("{s:O}", "name", entry);
            json_array_set_new(extensions, at, entry);
        }
        struct task *task = add_task(spec, TASK_EXTENSION, database, entry);
        task->item = json_string_or_empty(entry, "name");
        if (check_entry(extensions, at, extension_keys, &err) != ERR_OK)
            task->problem = mem_strdup(err.text);
    }
}

/* Adds each database's task, then its extensions', since it may be the next one's template. */
static void add_databases(struct declared_spec *spec, const json_t *databases)
{
    size_t at;
    const json_t *entry;
    struct err err;
    json_array_foreach (databases, at, entry) {
        struct task *task = add_task(spec, TASK_DATABASE, json_string_at(entry, "name"), entry);
        if (check_entry(databases, at, database_keys, &err) != ERR_OK ||
            check_database(entry, &err) != ERR_OK)
            task->problem = mem_strdup(err.text);
        else
            add_extensions(spec, task->name, json_object_get(entry, "extensions"));
    }
}

enum err_code declared_spec_new(json_t *tree, const char *const *reserved,
                                struct declared_spec **ret_spec, struct err *err)
{
    enum err_code code = check_keys(tree, file_keys, err);
    if (code != ERR_OK)
        return code;
    struct declared_spec *spec = mem_struct(struct declared_spec);
    spec->tree = json_incref(tree);
    spec->revision = json_string_or_empty(tree, "revision");
    add_roles(spec, json_object_get(tree, "roles"), reserved);
    add_databases(spec, json_object_get(tree, "databases"));
    *ret_spec = spec;
    return ERR_OK;
}

struct declared_spec *declared_spec_free(struct declared_spec *spec)
{
    if (spec == NULL)
        return NULL;
    for (size_t i = 0; i < spec->n; i++) {
        free(spec->tasks[i].problem);
        password_free(spec->tasks[i].password);
    }
    free(spec->tasks);
    json_decref(spec->tree);
    free(spec);
    return NULL;
}

const char *task_string_option(const struct task *task, const char *key)
{
    return json_string_at(task->entry, key);
}

bool task_bool_option(const struct task *task, const char *key, bool fallback)
{
    const json_t *value = json_object_get(task->entry, key);
    return json_is_boolean(value) ? json_is_true(value) : fallback;
}

bool task_has_password(const struct task *task)
{
    return task_string_option(task, "password") != NULL ||
           task_string_option(task, "password_file") != NULL ||
           task_string_option(task, "password_error") != NULL;
}

void task_describe(const struct task *task, struct text *to)
{
    switch (task->kind) {
    case TASK_RECORD_TABLES:
        text_add(to, "schema \"pgvigil\"");
        break;
    case TASK_ROLE:
        text_addf(to, "role \"%.80s\"", task->name);
        break;
    case TASK_PASSWORD:
        text_addf(to, "password of role \"%s\"", task->name);
        break;
    case TASK_REVOKE:
        text_addf(to, "removed memberships of role \"%s\"", task->name);
        break;
    case TASK_GRANT:
        text_addf(to, "membership of role \"%s\" in \"%s\"", task->name, task->item);
        break;
    case TASK_DATABASE:
        text_addf(to, "database \"%.80s\"", task->name);
        break;
    case TASK_EXTENSION:
        text_addf(to, "extension \"%.80s\" in database \"%s\"", task->item, task->name);
        break;
    }
}
