#include "sidecar/postgres/declared/sql.h"

#include <check.h>
#include <string.h>

#include "base/clean.h"
#include "base/limits.h"
#include "base/mem.h"
#include "settings/yaml.h"
#include "tests/unit/support/suite.h"

#define N(array) ((int)(sizeof(array) / sizeof((array)[0])))
#define SET_PASSWORD "ALTER ROLE \"a\" PASSWORD 'VERIFIER';"
#define RECORD(verifier)                                                                           \
    "INSERT INTO pgvigil.passwords SELECT rolname, 'new', " verifier                               \
    " FROM pg_authid WHERE rolname = 'a' ON CONFLICT (role)"                                       \
    " DO UPDATE SET fingerprint = excluded.fingerprint, verifier = excluded.verifier"
#define ALWAYS "roles: [{name: a, password: p}]"
#define ON_CHANGE "roles: [{name: a, password: p, password_policy: on-change}]"
#define KEEP "roles: [{name: a, password: p, password_policy: on-change, keep_existing: true}]"
#define ONLY "roles: [{name: a, password: p, password_only: true, keep_existing: true}]"

static json_t *parse(const char *yaml)
{
    json_t *tree = NULL;
    ck_assert_int_eq(yaml_parse(yaml, strlen(yaml), "test", &tree, NULL), ERR_OK);
    return tree;
}

static struct declared_spec *spec_of(const char *yaml)
{
    static const char *const reserved[] = { "postgres", "replicator", NULL };
    auto_json json_t *tree = parse(yaml);
    struct declared_spec *spec = NULL;
    (void)declared_spec_new(tree, reserved, &spec, NULL);
    return spec;
}

/* `sql` NULL: refused. */
static const struct {
    enum task_kind kind;
    const char *file, *state, *sql;
    bool bootstrap;
} changes[] = {
    { TASK_RECORD_TABLES, ALWAYS, "{present: true, trusted: true, complete: true}", "" },
    { TASK_RECORD_TABLES, ALWAYS, "{present: true, trusted: false, complete: true}", NULL },
    { TASK_ROLE, "roles: [{name: 'A\"; %I', createdb: true, connection_limit: 0}]", "{}",
      "CREATE ROLE \"A\"\"; %I\" NOLOGIN NOSUPERUSER CREATEDB NOCREATEROLE NOREPLICATION"
      " NOBYPASSRLS INHERIT CONNECTION LIMIT 0" },
    { TASK_ROLE, ALWAYS, "{present: true, rolsuper: true, rolinherit: true, rolconnlimit: -1}",
      "ALTER ROLE \"a\" LOGIN NOSUPERUSER" },
    { TASK_ROLE, ALWAYS, "{present: true, rolcanlogin: true, rolinherit: true, rolconnlimit: -1}",
      "" },
    { TASK_ROLE, ONLY, "{present: true, rolsuper: true}", "" },
    { TASK_ROLE, ONLY, "{}", "" },
    { TASK_ROLE, ONLY, "{}",
      "CREATE ROLE \"a\" LOGIN NOSUPERUSER NOCREATEDB NOCREATEROLE NOREPLICATION NOBYPASSRLS"
      " INHERIT CONNECTION LIMIT -1",
      true },
    { TASK_PASSWORD, ALWAYS, "{}", "" },
    { TASK_PASSWORD, ALWAYS, "{present: true, fingerprint: new, intact: true}", "" },
    { TASK_PASSWORD, ALWAYS, "{present: true, fingerprint: new, rolpassword: other}",
      SET_PASSWORD RECORD("rolpassword") },
    /* The role has this password already, as md5("p" || "a"). */
    { TASK_PASSWORD, ALWAYS, "{present: true, rolpassword: md5e529a9cea4a728eb9c5828b13b22844c}",
      RECORD("rolpassword") },
    { TASK_PASSWORD, ON_CHANGE, "{present: true, fingerprint: new, rolpassword: other}", "" },
    { TASK_PASSWORD, ON_CHANGE, "{present: true, rolpassword: other}",
      SET_PASSWORD RECORD("rolpassword") },
    { TASK_PASSWORD, KEEP, "{present: true, rolpassword: other}", RECORD("NULL") },
    { TASK_PASSWORD, KEEP, "{present: true, rolpassword: other}",
      SET_PASSWORD RECORD("rolpassword"), true },
    { TASK_PASSWORD, KEEP, "{present: true, recorded: true, fingerprint: old, rolpassword: other}",
      SET_PASSWORD RECORD("rolpassword") },
    /* A role that was dropped and created again. */
    { TASK_PASSWORD, KEEP, "{present: true, recorded: true, fingerprint: new}",
      SET_PASSWORD RECORD("rolpassword") },
    { TASK_REVOKE, "roles: [{name: a, in_roles: [b]}]",
      "{granted: [{role: b, present: true}, {role: c, present: true}, {role: d}]}",
      "REVOKE \"c\" FROM \"a\"; DELETE FROM pgvigil.memberships WHERE member = 'a' AND role = 'c';"
      "DELETE FROM pgvigil.memberships WHERE member = 'a' AND role = 'd';" },
    { TASK_GRANT, "roles: [{name: a, in_roles: [\"b'\\\\\"]}]", "{}",
      "GRANT \"b'\\\" TO \"a\";INSERT INTO pgvigil.memberships VALUES ('a',  E'b''\\\\');" },
    { TASK_GRANT, "roles: [{name: a, inherit: false, in_roles: [b]}]",
      "{options: true, recorded: true, membership: {set_option: true, inherit_option: true}}",
      "GRANT \"b\" TO \"a\" WITH SET TRUE, INHERIT FALSE;" },
    { TASK_GRANT, "roles: [{name: a, in_roles: [b]}]", "{recorded: true, membership: {}}", "" },
    { TASK_DATABASE, "databases: [{name: d, owner: o, encoding: LATIN1, locale: C}]", "{}",
      "CREATE DATABASE \"d\" OWNER \"o\" TEMPLATE \"template0\" ENCODING 'LATIN1'"
      " LOCALE_PROVIDER libc LOCALE 'C'" },
    { TASK_DATABASE, "databases: [{name: d, template: t, locale: de, locale_provider: icu}]", "{}",
      "CREATE DATABASE \"d\" TEMPLATE \"t\" LOCALE_PROVIDER icu ICU_LOCALE 'de'" },
    { TASK_DATABASE, "databases: [{name: d, owner: o, encoding: LATIN1}]",
      "{present: true, owner: x}", "ALTER DATABASE \"d\" OWNER TO \"o\"" },
    { TASK_DATABASE, "databases: [{name: d}]", "{present: true, owner: x}", "" },
    { TASK_EXTENSION, "databases: [{name: d, extensions: [e]}]", "{target: public}", NULL },
    { TASK_EXTENSION, "databases: [{name: d, extensions: [{name: e, schema: s, version: '2'}]}]",
      "{target: s, available: true}",
      "CREATE SCHEMA \"s\"; GRANT USAGE ON SCHEMA \"s\" TO PUBLIC;"
      "CREATE EXTENSION \"e\" SCHEMA \"s\" CASCADE VERSION '2'" },
    { TASK_EXTENSION, "databases: [{name: d, extensions: [{name: e, schema: s, version: '2'}]}]",
      "{present: true, target: s, target_exists: true, schema: x, version: '1'}",
      "ALTER EXTENSION \"e\" UPDATE TO '2';ALTER EXTENSION \"e\" SET SCHEMA \"s\";" },
    { TASK_EXTENSION, "databases: [{name: d, extensions: [e]}]",
      "{present: true, target: public, schema: x, version: '1'}", "" },
};

START_TEST(statements_follow_from_entry_and_state)
{
    struct declared_spec *spec = spec_of(changes[_i].file);
    struct task *task = spec->tasks;
    while (task->kind != changes[_i].kind)
        task++;
    task->password = mem_strdup("p");
    text_copy(task->fingerprint, sizeof(task->fingerprint), "new");
    auto_json json_t *state = parse(changes[_i].state);
    auto_text struct text sql = text_new(4096);
    const struct task_facts facts = { state, changes[_i].bootstrap, "VERIFIER" };
    enum err_code code = declared_sql_change(task, &facts, &sql, NULL);
    ck_assert_pstr_eq(code == ERR_OK ? text_str(&sql) : NULL, changes[_i].sql);
    declared_spec_free(spec);
}
END_TEST

START_TEST(lists_are_read_whole_or_refused)
{
    int n = _i == 0 ? 1000 : LIMIT_DECLARED + 1;
    auto_text struct text yaml = text_new(LIMIT_FILE);
    text_add(&yaml, "databases: [{name: d, extensions: [e");
    for (int i = 1; i < 1000; i++)
        text_addf(&yaml, ", e%d", i);
    text_add(&yaml, "]}");
    for (int i = 1; i < n; i++)
        text_addf(&yaml, ", {name: d%d}", i);
    text_add(&yaml, "]");
    struct declared_spec *spec = spec_of(text_str(&yaml));
    ck_assert_uint_eq(spec != NULL ? spec->n : 0, _i == 0 ? 2000 : 0);
    for (size_t i = 0; spec != NULL && i < spec->n; i++)
        ck_assert_ptr_null(spec->tasks[i].problem);
    declared_spec_free(spec);
}
END_TEST

static const char *const mistakes[] = {
    "roles: [{name: replicator}, {name: good}]",
    "roles: [{name: pg_x}, {name: good}]",
    "roles: [{name: pgvigil_x}, {name: good}]",
    "roles: [{name: public}, {name: good}]",
    "roles: [{name: ''}, {name: good}]",
    "roles: [{name: 5}, {name: good}]",
    "roles: [{login: true}, {name: good}]",
    "roles: [a, {name: good}]",
    "roles: [{name: ääääääääääääääääääääääääääääääää}, {name: good}]",
    "roles: [{name: a, logn: true}, {name: good}]",
    "roles: [{name: a, login: 'true'}, {name: good}]",
    "roles: [{name: a, connection_limit: -2}, {name: good}]",
    "roles: [{name: a, in_roles: [postgres]}, {name: good}]",
    "roles: [{name: a, in_roles: [[b]]}, {name: good}]",
    "roles: [{name: a, password: p, password_file: f}, {name: good}]",
    "roles: [{name: a, password_policy: never}, {name: good}]",
    "roles: [{name: a, password_error: missing}, {name: good}]",
    "roles: [{name: a}, {name: a}, {name: good}]",
    "databases: [{name: template1}, {name: good}]",
    "databases: [{name: d, locale_provider: icu}, {name: good}]",
    "databases: [{name: d, extensions: [{name: e, version: 1.10}]}, {name: good}]",
    "databases: [{name: d, extensions: [e, {name: e}]}, {name: good}]",
};

START_TEST(a_mistake_fails_only_its_own_task)
{
    struct declared_spec *spec = spec_of(mistakes[_i]);
    int problems = 0, good = 0;
    for (size_t i = 0; i < spec->n; i++) {
        problems += spec->tasks[i].problem != NULL;
        good += spec->tasks[i].problem == NULL && strcmp(spec->tasks[i].name, "good") == 0;
    }
    ck_assert_int_eq(problems, 1);
    ck_assert_int_gt(good, 0);
    declared_spec_free(spec);
}
END_TEST

START_TEST(a_file_of_another_shape_is_refused)
{
    ck_assert_ptr_null(spec_of("[a]"));
    ck_assert_ptr_null(spec_of("role: []"));
    ck_assert_ptr_null(spec_of("roles: {a: {}}"));
}
END_TEST

START_TEST(tasks_follow_what_they_depend_on)
{
    static const enum task_kind kinds[] = { TASK_RECORD_TABLES, TASK_ROLE,     TASK_PASSWORD,
                                            TASK_ROLE,          TASK_REVOKE,   TASK_REVOKE,
                                            TASK_GRANT,         TASK_DATABASE, TASK_EXTENSION,
                                            TASK_DATABASE };
    struct declared_spec *spec =
        spec_of("{databases: [{name: d, extensions: [e]}, {name: f}],"
                " roles: [{name: a, password: p, in_roles: [b]}, {name: b}]}");
    ck_assert_uint_eq(spec->n, N(kinds));
    for (size_t i = 0; i < spec->n; i++)
        ck_assert_int_eq(spec->tasks[i].kind, kinds[i]);
    declared_spec_free(spec);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("declared");
    TCase *tcase = tcase_create("declared");
    tcase_add_loop_test(tcase, statements_follow_from_entry_and_state, 0, N(changes));
    tcase_add_loop_test(tcase, a_mistake_fails_only_its_own_task, 0, N(mistakes));
    tcase_add_test(tcase, a_file_of_another_shape_is_refused);
    tcase_add_test(tcase, tasks_follow_what_they_depend_on);
    tcase_add_loop_test(tcase, lists_are_read_whole_or_refused, 0, 2);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
