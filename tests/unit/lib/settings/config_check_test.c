/* What is said of a configuration: by --check-config, and by a reload of what waits for a restart. */
#include <check.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "settings/config.h"
#include "settings/settings.h"
#include "tests/unit/support/suite.h"

static const char external[] = "etcd3: {hosts: '10.0.0.1:2379'}\n";
static const char managed[] =
    "pgvigil: {etcd: {data_dir: /etcd/data, members: [{name: n1, peer_url: 'http://1:2380', "
    "client_url: 'http://1:2379', api_url: 'http://1:8008'}]}}\n";

/* YAML in the environment, as where no file is given. `postgresql`: more of that section. */
static void be_configured_with(const char *etcd, const char *postgresql, const char *more)
{
    struct text yaml = text_new(10000);
    text_addf(&yaml,
              "scope: demo\n"
              "name: n1\n"
              "restapi: {listen: '*:8008', connect_address: '10.0.0.1:8008'}\n"
              "postgresql: {listen: '*:5432', connect_address: '1:5432', data_dir: /data/pg%s}\n"
              "%s%s",
              postgresql, etcd, more);
    setenv("PGVIGIL_CONFIGURATION", text_str(&yaml), 1);
    text_done(&yaml);
}

static void be_configured(const char *etcd, const char *more)
{
    be_configured_with(etcd, "", more);
}

static struct config *config_of(const char *etcd, const char *more)
{
    struct text warnings = text_new(10000);
    struct config *config = NULL;
    struct err err;
    be_configured(etcd, more);
    ck_assert_int_eq(config_load(NULL, false, false, &config, &warnings, &err), ERR_OK);
    text_done(&warnings);
    return config;
}

/* The report of --check-config for these tags; a start says the same warnings. */
static bool reported(const char *tags, const char *warning)
{
    struct text report = text_new(10000);
    struct err err;
    be_configured(external, tags);
    ck_assert_int_eq(settings_check(NULL, false, &report, &err), ERR_OK);
    bool found = strstr(text_str(&report), warning) != NULL;
    text_done(&report);
    return found;
}

/* A tag that says nothing is nothing to warn of. */
START_TEST(tags_without_effect)
{
    static const char both[] = "tags: {replicatefrom: n2, nostream: true}\n";
    ck_assert(reported(both, "tags.replicatefrom: has no effect"));
    ck_assert(!reported("tags: {replicatefrom: other}\n", "tags."));
    ck_assert(!reported("tags: {nostream: true}\n", "tags."));
    ck_assert(reported("tags: {nofailover: true, failover_priority: 1}\n",
                       "tags.failover_priority: 1 is ignored"));
    ck_assert(
        !reported("tags: {replicatefrom: null, nostream: false, clonefrom: true}\n", "tags."));
}
END_TEST

static const char *restart_keys(const struct config *startup, const struct config *config)
{
    static char keys[1000];
    struct text text = text_new(sizeof(keys) - 1);
    config_list_restart_keys(startup, config, &text);
    text_copy(keys, sizeof(keys), text_str(&text));
    text_done(&text);
    return keys;
}

/* Nothing waits where the file is the same: a section that it lacks has not changed either. */
START_TEST(what_needs_a_restart)
{
    struct config *as_managed = config_of(managed, "");
    struct config *same = config_of(managed, "");
    struct config *as_external = config_of(external, "");
    struct config *tagged = config_of(external, "tags: {nofailover: true}\n");
    struct config *changed = config_of(external, "log: {type: json, level: DEBUG}\n"
                                                 "ctl: {insecure: true}\n");
    ck_assert_str_eq(restart_keys(as_managed, same), "");
    ck_assert_str_eq(restart_keys(as_external, tagged), "");
    ck_assert_str_eq(restart_keys(as_external, changed), "log.type, ctl.insecure");
    ck_assert_ptr_nonnull(strstr(restart_keys(as_managed, as_external), "pgvigil.etcd.members"));
    ck_assert_ptr_nonnull(strstr(restart_keys(as_external, as_managed), "etcd3."));
    json_object_set_new(json_object_get(same->tree, "pgvigil"), "roles_file", json_string("/r"));
    json_object_set_new(json_object_get(same->tree, "pgvigil"), "cpu_limited", json_true());
    ck_assert_str_eq(restart_keys(as_managed, same), "pgvigil.cpu_limited");
    config_free(changed);
    config_free(as_managed);
    config_free(same);
    config_free(as_external);
    config_free(tagged);
}
END_TEST

static void check_identity(const char *more, bool replace_name, const char *expected)
{
    struct config *former = config_of(external, "");
    if (replace_name)
        setenv("PGVIGIL_NAME", "n7", 1);
    struct config *now = config_of(external, more);
    unsetenv("PGVIGIL_NAME");
    ck_assert_pstr_eq(config_changed_identity_key(former, now), expected);
    config_free(former);
    config_free(now);
}

/* A reload makes no other member of a running one: its key, its slot and /sync have the former name. */
START_TEST(who_it_is)
{
    check_identity("", false, NULL);
    check_identity("tags: {nofailover: true}\n", false, NULL);
    check_identity("", true, "name");
    check_identity("namespace: /other\n", false, "scope or namespace");
    check_identity("pgvigil: {state_dir: /elsewhere}\n", false, "pgvigil.state_dir");
    setenv("PGVIGIL_POSTGRESQL_DATA_DIR", "/data/other", 1);
    struct config *moved = config_of(external, "pgvigil: {state_dir: /data/pgvigil}\n");
    unsetenv("PGVIGIL_POSTGRESQL_DATA_DIR");
    struct config *former = config_of(external, "pgvigil: {state_dir: /data/pgvigil}\n");
    ck_assert_str_eq(config_changed_identity_key(former, moved), "postgresql.data_dir");
    config_free(former);
    config_free(moved);
}
END_TEST

START_TEST(commits_that_do_not_wait)
{
#define DCS(mode, level)                                                                           \
    "bootstrap: {dcs: {synchronous_mode: " mode ",\n"                                              \
    "  postgresql: {parameters: {synchronous_commit: " level "}}}}\n"
    ck_assert(reported(DCS("true", "local"), "synchronous_commit: with local"));
    ck_assert(reported(DCS("quorum", "false"), "synchronous_commit: with off"));
    ck_assert(!reported(DCS("true", "remote_apply"), "synchronous_commit"));
    ck_assert(!reported(DCS("false", "local"), "synchronous_commit"));
}
END_TEST

/* One file may serve all nodes: what it is checked for says what it is. */
START_TEST(what_a_node_is)
{
    struct text report = text_new(10000);
    struct err err;
    be_configured(managed, "");
    ck_assert_int_eq(settings_check(NULL, false, &report, &err), ERR_OK);
    ck_assert_ptr_nonnull(strstr(text_str(&report), "data node is configured: member n1"));
    text_clear(&report);
    be_configured(managed, ""); /* read, the variable was gone */
    enum err_code code = settings_check(NULL, true, &report, &err);
    ck_assert_msg(code == ERR_OK, "%s", err.text);
    ck_assert_ptr_nonnull(strstr(text_str(&report), "witness is configured: member n1"));
    text_done(&report);
}
END_TEST

/* What PostgreSQL would not take is said before it is asked; an error of the file is said to be there. */
START_TEST(parameters_of_the_file)
{
    struct text report = text_new(10000);
    struct err err;
    be_configured_with(external, ", parameters: {work_mem: 8XB, work_memm: 8MB, jit: {a: 1}}", "");
    enum err_code code = settings_check(NULL, false, &report, &err);
    ck_assert_msg(code == ERR_OK, "%s", err.text);
    ck_assert_ptr_nonnull(strstr(text_str(&report), "work_mem: ignored: expected a number"));
    ck_assert_ptr_nonnull(
        strstr(text_str(&report), "work_memm: ignored: not recognized by this version"));
    ck_assert_ptr_nonnull(strstr(text_str(&report), "jit: ignored: expected a string"));
    be_configured_with(external, ", parameters: [a]", "");
    ck_assert_int_eq(settings_check(NULL, false, &report, &err), ERR_INVALID);
    ck_assert_str_eq(err.text, "local file: postgresql.parameters: expected a mapping of keys to "
                               "values, not [\"a\"]");
    text_done(&report);
}
END_TEST

/* Patroni's flags need no remark; a name without a section is probably a typing error. */
START_TEST(sections_of_methods)
{
    static const struct {
        const char *postgresql, *more, *said;
        bool found;
    } rows[] = {
        { ", create_replica_methods: [r, basebackup], r: {command: restore, no_params: true}", "",
          "postgresql.r", false },
        { "", "bootstrap: {method: r, r: {command: restore, no_params: true}}\n", "bootstrap.r",
          false },
        { ", create_replica_methods: [r], r: {keep_data: true, no_leader: true}", "",
          "postgresql.r", false },
        { ", create_replica_methods: [s], r: {command: restore}", "", "no section postgresql.s",
          true },
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct text report = text_new(10000);
        struct err err;
        be_configured_with(external, rows[i].postgresql, rows[i].more);
        ck_assert_int_eq(settings_check(NULL, false, &report, &err), ERR_OK);
        ck_assert_msg((strstr(text_str(&report), rows[i].said) != NULL) == rows[i].found, "%s",
                      text_str(&report));
        text_done(&report);
    }
}
END_TEST

#define ETCD(scheme, more)                                                                         \
    "etcd: {data_dir: /e, " more "members: [{name: n1, peer_url: '" scheme "://1:2380', "          \
    "client_url: '" scheme "://1:2379', api_url: 'http://1:8008'}]}"
#define FILES "cert: /dev/null, key: /dev/null, ca: /dev/null, "

static const struct {
    const char *etcd;
    bool undecided;
} tls_choices[] = {
    { "pgvigil: {" ETCD("http", "") "}\n", true },
    { "pgvigil: {tls: {mode: null}, " ETCD("http", "") "}\n", true },
    { "pgvigil: {" ETCD("http", FILES) "}\n", true },
    { "pgvigil: {" ETCD("https", "cert: /dev/null, key: /dev/null, ") "}\n", true },
    { "pgvigil: {" ETCD("https", FILES) "}\n", false },
    { "pgvigil: {tls: {mode: off}, " ETCD("http", "") "}\n", false },
    { "pgvigil: {tls: {mode: 'off'}, " ETCD("http", "") "}\n", false },
    { "pgvigil: {tls: {" FILES "mode: auto}, " ETCD("http", "") "}\n", false },
    { external, false },
};

static bool check_reports(const char *warning)
{
    struct text report = text_new(10000);
    struct err err;
    ck_assert_msg(settings_check(NULL, false, &report, &err) == ERR_OK, "%s", err.text);
    bool found = strstr(text_str(&report), warning) != NULL;
    text_done(&report);
    return found;
}

START_TEST(an_open_etcd_must_be_chosen)
{
    be_configured(tls_choices[_i].etcd, "");
    ck_assert(check_reports("pgvigil.tls.mode") == tls_choices[_i].undecided);
}
END_TEST

START_TEST(the_environment_can_state_off_and_that_needs_no_restart)
{
    struct config *before = config_of(managed, "");
    setenv("PGVIGIL_TLS_MODE", "off", 1);
    struct config *after = config_of(managed, "");
    unsetenv("PGVIGIL_TLS_MODE");
    ck_assert(config_tls_is_undecided(before) && !config_tls_is_undecided(after));
    ck_assert_str_eq(restart_keys(before, after), "");
    config_free(before);
    config_free(after);
}
END_TEST

static const struct {
    const char *postgresql, *more;
    bool refused;
} authentications[] = {
    { "", "", true },
    { "", "bootstrap: {initdb: [data-checksums, {encoding: UTF8}]}\n", true },
    { "", "bootstrap: {initdb: [{auth-host: md5}]}\n", true },
    { "", "bootstrap: {initdb: [{auth: null}]}\n", true },
    { "", "bootstrap: {pg_hba: [host all all all md5]}\n", true },
    { ", authentication: {superuser: {username: postgres, password: p}}", "", false },
    { "", "bootstrap: {initdb: [{auth: trust}]}\n", false },
    { "", "bootstrap: {initdb: {auth: peer}}\n", false },
    { "", "bootstrap: {initdb: [{auth-host: md5}], initdb_extra: [--auth-local=peer]}\n", false },
    { ", pg_hba: [local all all peer]", "", false },
    { "", "bootstrap: {dcs: {postgresql: {pg_hba: [local all all peer]}}}\n", false },
    { ", parameters: {hba_file: /etc/hba}", "", false },
    { "", "bootstrap: {method: r, r: {command: restore}}\n", false },
};

START_TEST(initdb_needs_a_password_or_a_choice)
{
    be_configured_with(external, authentications[_i].postgresql, authentications[_i].more);
    ck_assert(check_reports("initdb is refused") == authentications[_i].refused);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("config_check");
    TCase *tc = tcase_create("config_check");
    tcase_add_test(tc, what_needs_a_restart);
    tcase_add_test(tc, tags_without_effect);
    tcase_add_test(tc, who_it_is);
    tcase_add_test(tc, parameters_of_the_file);
    tcase_add_test(tc, what_a_node_is);
    tcase_add_test(tc, commits_that_do_not_wait);
    tcase_add_test(tc, sections_of_methods);
    tcase_add_loop_test(tc, an_open_etcd_must_be_chosen, 0,
                        sizeof(tls_choices) / sizeof(tls_choices[0]));
    tcase_add_test(tc, the_environment_can_state_off_and_that_needs_no_restart);
    tcase_add_loop_test(tc, initdb_needs_a_password_or_a_choice, 0,
                        sizeof(authentications) / sizeof(authentications[0]));
    suite_add_tcase(suite, tc);
    return suite_run(suite);
}
