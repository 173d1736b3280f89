#include "sidecar/postgres/declared/sql.h"

#include <stdarg.h>
#include <string.h>

#include "base/clean.h"
#include "sidecar/postgres/passwords/role_password.h"
#include "sidecar/postgres/probe/session.h"

/* Appends `pattern`, in which each %I and %L stands for a string argument, quoted as an identifier
 * or a literal. */
static void add_sql(struct text *sql, const char *pattern, ...)
{
    va_list args;
    va_start(args, pattern);
    const char *specifier;
    while ((specifier = strchr(pattern, '%')) != NULL) {
        const char *value = va_arg(args, const char *);
        auto_free char *quoted =
            specifier[1] == 'I' ? session_quote_identifier(value) : session_quote_literal(value);
        text_add_bytes(sql, pattern, (size_t)(specifier - pattern));
        text_add(sql, quoted);
        pattern = specifier + 2;
    }
    text_add(sql, pattern);
    va_end(args);
}

/* ---- state ---- */

/* The list of available versions reads every script's name, so cheaper queries come first. */
static void add_extension_query(const struct task *task, struct text *sql)
{
    const char *schema = task_string_option(task, "schema");
    add_sql(sql,
            "SELECT e.oid IS NOT NULL AS present, e.extversion AS version,"
            " (SELECT nspname FROM pg_namespace WHERE oid = e.extnamespace) AS schema, w.target,"
            " EXISTS (SELECT FROM pg_namespace WHERE nspname = w.target) AS target_exists,"
            " w.available FROM (SELECT count(*) > 0 AS available,"
            " coalesce(nullif(%L, ''), max(schema::text), 'public') AS target"
            " FROM pg_available_extension_versions WHERE name = %L"
            " AND CASE WHEN EXISTS (SELECT FROM pg_extension WHERE extname = %L) THEN false"
            " ELSE EXISTS (SELECT FROM pg_available_extensions WHERE name = %L) END) w"
            " LEFT JOIN pg_extension e ON e.extname = %L",
            schema != NULL ? schema : "", task->item, task->item, task->item, task->item);
}

/* Appends the query for one membership. Since PostgreSQL 16 each grantor has a row of its own, and
 * every superuser grants as OID 10. */
static void add_grant_query(const struct task *task, struct text *sql)
{
    add_sql(
        sql,
        "SELECT v.options, (SELECT to_json(m) FROM pg_auth_members m"
        " JOIN pg_roles r ON r.oid = m.member JOIN pg_roles g ON g.oid = m.roleid"
        " WHERE r.rolname = %L AND g.rolname = %L AND (m.grantor = 10 OR NOT v.options)) AS membership,"
        " EXISTS (SELECT FROM pgvigil.memberships WHERE member = %L AND role = %L) AS recorded"
        " FROM (SELECT current_setting('server_version_num')::int >= 160000 AS options) v",
        task->name, task->item, task->name, task->item);
}

void declared_sql_query_state(const struct task *task, struct text *sql)
{
    text_add(sql, "SELECT coalesce((SELECT to_json(s) FROM (");
    switch (task->kind) {
    case TASK_RECORD_TABLES:
        add_sql(
            sql,
            "SELECT true AS present, r.rolsuper AS trusted, (SELECT count(*) = 2 FROM pg_class"
            " WHERE relnamespace = n.oid AND relname IN ('passwords', 'memberships')) AS complete"
            " FROM pg_namespace n JOIN pg_roles r ON r.oid = n.nspowner"
            " WHERE n.nspname = 'pgvigil'");
        break;
    case TASK_ROLE:
        add_sql(sql, "SELECT true AS present, * FROM pg_roles WHERE rolname = %L", task->name);
        break;
    case TASK_PASSWORD:
        add_sql(sql,
                "SELECT true AS present, p.role IS NOT NULL AS recorded, p.fingerprint,"
                " a.rolpassword, p.verifier = a.rolpassword AS intact FROM pg_authid a"
                " LEFT JOIN pgvigil.passwords p ON p.role = a.rolname WHERE a.rolname = %L",
                task->name);
        break;
    case TASK_REVOKE:
        add_sql(
            sql,
            "SELECT json_agg(json_build_object('role', m.role, 'present', g.oid IS NOT NULL)) AS granted"
            " FROM pgvigil.memberships m LEFT JOIN pg_roles g ON g.rolname = m.role"
            " WHERE m.member = %L",
            task->name);
        break;
    case TASK_GRANT:
        add_grant_query(task, sql);
        break;
    case TASK_DATABASE:
        add_sql(sql,
                "SELECT true AS present, pg_get_userbyid(datdba) AS owner FROM pg_database"
                " WHERE datname = %L",
                task->name);
        break;
    case TASK_EXTENSION:
        add_extension_query(task, sql);
        break;
    }
    text_add(sql, ") s), '{}')");
}

/* ---- roles ---- */

#define CLOSE_SCHEMA SESSION_REVOKE_DEFAULTS("pgvigil")
/* pg_stats shows a table's values without the right to use its schema. */
#define CLOSE_TABLES                                                                               \
    SESSION_REVOKE(                                                                                \
        "pgvigil.passwords, pgvigil.memberships",                                                  \
        "SELECT relowner, relacl FROM pg_class WHERE relnamespace = 'pgvigil'::regnamespace")

static enum err_code create_tracking_tables(const json_t *state, struct text *sql, struct err *err)
{
    /* Refuse a schema that a non-superuser owns: its triggers would run as superuser. */
    if (json_true_at(state, "present") && !json_true_at(state, "trusted"))
        return err_set(err, ERR_INVALID,
                       "its owner is not a superuser, so passwords and memberships are not "
                       "applied; rename the schema, and run \"pgvigilctl reload\"");
    if (!json_true_at(state, "present"))
        add_sql(sql,
                "CREATE SCHEMA pgvigil; DO $$ BEGIN" CLOSE_SCHEMA " END $$;"
                " COMMENT ON SCHEMA pgvigil IS 'Passwords and memberships that pgvigil has set';");
    if (!json_true_at(state, "complete"))
        add_sql(sql, "CREATE TABLE IF NOT EXISTS pgvigil.passwords"
                     " (role name PRIMARY KEY, fingerprint text NOT NULL, verifier text);"
                     " CREATE TABLE IF NOT EXISTS pgvigil.memberships"
                     " (member name, role name, PRIMARY KEY (member, role));"
                     " DO $$ BEGIN" CLOSE_TABLES " END $$;");
    return ERR_OK;
}

static void change_role(const struct task *task, const struct task_facts *facts, struct text *sql)
{
    const struct {
        const char *key, *column, *keyword;
        bool fallback;
    } attributes[] = {
        { "login", "rolcanlogin", "LOGIN", task_has_password(task) },
        { "superuser", "rolsuper", "SUPERUSER", false },
        { "createdb", "rolcreatedb", "CREATEDB", false },
        { "createrole", "rolcreaterole", "CREATEROLE", false },
        { "replication", "rolreplication", "REPLICATION", false },
        { "bypassrls", "rolbypassrls", "BYPASSRLS", false },
        { "inherit", "rolinherit", "INHERIT", true },
    };
    bool present = json_true_at(facts->state, "present");
    bool keep_existing = task_bool_option(task, "keep_existing", false) && !facts->bootstrap;
    if (task_bool_option(task, "password_only", false) && (present || keep_existing))
        return;
    auto_text struct text options = text_new(LIMIT_REASON);
    for (size_t i = 0; i < sizeof(attributes) / sizeof(attributes[0]); i++) {
        bool wanted = task_bool_option(task, attributes[i].key, attributes[i].fallback);
        if (!present || wanted != json_true_at(facts->state, attributes[i].column))
            text_addf(&options, " %s%s", wanted ? "" : "NO", attributes[i].keyword);
    }
    const json_t *declared = json_object_get(task->entry, "connection_limit");
    json_int_t limit = json_is_integer(declared) ? json_integer_value(declared) : -1;
    if (!present || limit != json_int_at(facts->state, "rolconnlimit"))
        text_addf(&options, " CONNECTION LIMIT %d", (int)limit);
    if (options.len == 0)
        return;
    add_sql(sql, present ? "ALTER ROLE %I" : "CREATE ROLE %I", task->name);
    text_add(sql, text_str(&options));
}

/* Appends SQL that sets the password and notes it in pgvigil.passwords, atomically. A matching
 * password is not set again, since a new salt would invalidate a pooler's SCRAM keys. */
static enum err_code change_password(const struct task *task, const struct task_facts *facts,
                                     struct text *sql, struct err *err)
{
    const json_t *state = facts->state;
    /* Ignore on-change for a role without a password: it may just have been recreated. */
    bool on_change = text_equal(task_string_option(task, "password_policy"), "on-change") &&
                     (json_string_at(state, "rolpassword") != NULL ||
                      task_bool_option(task, "password_only", false));
    bool same = text_equal(json_string_at(state, "fingerprint"), task->fingerprint);
    if (!json_true_at(state, "present") || (same && (on_change || json_true_at(state, "intact"))))
        return ERR_OK;
    bool keep_existing = on_change && task_bool_option(task, "keep_existing", false) &&
                         !facts->bootstrap && !json_true_at(state, "recorded");
    if (!keep_existing && password_matches(task->name, task->password,
                                           json_string_at(state, "rolpassword")) != PASSWORD_SAME) {
        if (facts->verifier == NULL)
            return err_set(err, ERR_INVALID, "libpq could not compute the SCRAM verifier");
        add_sql(sql, "ALTER ROLE %I PASSWORD %L;", task->name, facts->verifier);
    }
    add_sql(sql, "INSERT INTO pgvigil.passwords SELECT rolname, %L, ", task->fingerprint);
    text_add(sql, keep_existing ? "NULL" : "rolpassword");
    add_sql(sql,
            " FROM pg_authid WHERE rolname = %L ON CONFLICT (role)"
            " DO UPDATE SET fingerprint = excluded.fingerprint, verifier = excluded.verifier",
            task->name);
    return ERR_OK;
}

static bool is_declared_member_of(const struct task *task, const char *group)
{
    size_t at;
    const json_t *name;
    json_array_foreach (json_object_get(task->entry, "in_roles"), at, name)
        if (text_equal(json_string_value(name), group))
            return true;
    return false;
}

/* Revokes as many of the memberships that are no longer declared as fit into `sql`. */
static void revoke_memberships(const struct task *task, const json_t *state, struct text *sql)
{
    enum { ONE_MAX = 1024 }; /* bytes for one membership */
    size_t at;
    const json_t *granted;
    json_array_foreach (json_object_get(state, "granted"), at, granted) {
        const char *group = json_string_at(granted, "role");
        if (group == NULL || is_declared_member_of(task, group))
            continue;
        if (sql->len > 0 && sql->max - sql->len < ONE_MAX)
            return;
        if (json_true_at(granted, "present"))
            add_sql(sql, "REVOKE %I FROM %I; ", group, task->name);
        add_sql(sql, "DELETE FROM pgvigil.memberships WHERE member = %L AND role = %L;", task->name,
                group);
    }
}

static void change_grant(const struct task *task, const json_t *state, struct text *sql)
{
    const json_t *membership = json_object_get(state, "membership");
    /* Since PostgreSQL 16 the role's INHERIT attribute does not affect existing memberships. */
    bool inherit = task_bool_option(task, "inherit", true);
    if (!json_true_at(state, "options")) {
        if (!json_is_object(membership))
            add_sql(sql, "GRANT %I TO %I;", task->item, task->name);
    } else if (!json_true_at(membership, "set_option") ||
               json_true_at(membership, "inherit_option") != inherit) {
        add_sql(sql, "GRANT %I TO %I WITH SET TRUE, INHERIT ", task->item, task->name);
        text_add(sql, inherit ? "TRUE;" : "FALSE;");
    }
    if (!json_true_at(state, "recorded"))
        add_sql(sql, "INSERT INTO pgvigil.memberships VALUES (%L, %L);", task->name, task->item);
}

/* ---- databases ---- */

static void add_locale(struct text *sql, const char *provider, const char *locale)
{
    if (text_equal(provider, "icu"))
        add_sql(sql, " LOCALE_PROVIDER icu ICU_LOCALE %L", locale);
    else if (text_equal(provider, "builtin"))
        add_sql(sql, " LOCALE_PROVIDER builtin BUILTIN_LOCALE %L", locale);
    else
        add_sql(sql, " LOCALE_PROVIDER libc LOCALE %L", locale);
}

static void change_database(const struct task *task, const json_t *state, struct text *sql)
{
    const char *owner = task_string_option(task, "owner"),
               *template = task_string_option(task, "template");
    const char *encoding = task_string_option(task, "encoding"),
               *locale = task_string_option(task, "locale");
    if (json_true_at(state, "present")) {
        if (owner != NULL && !text_equal(owner, json_string_at(state, "owner")))
            add_sql(sql, "ALTER DATABASE %I OWNER TO %I", task->name, owner);
        return;
    }
    /* Only template0 can be copied with another encoding or locale. */
    if (template == NULL && (encoding != NULL || locale != NULL))
        template = "template0";
    add_sql(sql, "CREATE DATABASE %I", task->name);
    if (owner != NULL)
        add_sql(sql, " OWNER %I", owner);
    if (template != NULL)
        add_sql(sql, " TEMPLATE %I", template);
    if (encoding != NULL)
        add_sql(sql, " ENCODING %L", encoding);
    if (locale != NULL)
        add_locale(sql, task_string_option(task, "locale_provider"), locale);
}

/* Appends SQL to create, update or move an extension. Names the schema, to avoid pg_catalog. */
static enum err_code change_extension(const struct task *task, const json_t *state,
                                      struct text *sql, struct err *err)
{
    const char *version = task_string_option(task, "version"),
               *target = json_string_at(state, "target");
    bool present = json_true_at(state, "present");
    if (target == NULL || (!present && !json_true_at(state, "available")))
        return err_set(err, ERR_INVALID,
                       "PostgreSQL does not have its files; correct the name, or install them on "
                       "every member (Helm: postgres.image)");
    bool moves = present && task_string_option(task, "schema") != NULL &&
                 !text_equal(target, json_string_at(state, "schema"));
    if ((!present || moves) && !json_true_at(state, "target_exists"))
        add_sql(sql, "CREATE SCHEMA %I; GRANT USAGE ON SCHEMA %I TO PUBLIC;", target, target);
    if (!present) {
        add_sql(sql, "CREATE EXTENSION %I SCHEMA %I CASCADE", task->item, target);
        if (version != NULL)
            add_sql(sql, " VERSION %L", version);
        return ERR_OK;
    }
    if (version != NULL && !text_equal(version, json_string_at(state, "version")))
        add_sql(sql, "ALTER EXTENSION %I UPDATE TO %L;", task->item, version);
    if (moves)
        add_sql(sql, "ALTER EXTENSION %I SET SCHEMA %I;", task->item, target);
    return ERR_OK;
}

enum err_code declared_sql_change(const struct task *task, const struct task_facts *facts,
                                  struct text *sql, struct err *err)
{
    switch (task->kind) {
    case TASK_RECORD_TABLES:
        return create_tracking_tables(facts->state, sql, err);
    case TASK_ROLE:
        change_role(task, facts, sql);
        break;
    case TASK_PASSWORD:
        return change_password(task, facts, sql, err);
    case TASK_REVOKE:
        revoke_memberships(task, facts->state, sql);
        break;
    case TASK_GRANT:
        change_grant(task, facts->state, sql);
        break;
    case TASK_DATABASE:
        change_database(task, facts->state, sql);
        break;
    case TASK_EXTENSION:
        return change_extension(task, facts->state, sql, err);
    }
    return ERR_OK;
}

/* A change is always recorded after the statement that makes it. */
bool declared_sql_only_records(const char *change)
{
    return text_starts_with(change, "INSERT INTO pgvigil.");
}

const char *declared_sql_remedy(const struct task *task, const char *sqlstate)
{
    if (text_equal(sqlstate, "55P03") || text_equal(sqlstate, "55006"))
        return "end the sessions that use it";
    if (text_starts_with(sqlstate, "28"))
        return "let the superuser connect locally in pg_hba";
    if (sqlstate[0] == '\0' || text_starts_with(sqlstate, "53") || text_starts_with(sqlstate, "57"))
        return "see the server log";
    bool undefined = text_equal(sqlstate, "42704") || text_equal(sqlstate, "3D000");
    return undefined && task->kind != TASK_EXTENSION ? "declare it or correct the name"
                                                     : "correct the entry";
}
