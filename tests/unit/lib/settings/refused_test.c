/* Patroni's keys that are refused: by a check and a request, but not by a start. */
#include "settings/refused.h"

#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/file.h"
#include "postgres/files.h"
#include "settings/repair.h"
#include "settings/settings.h"
#include "tests/unit/support/suite.h"
#include "json/json.h"

#define HAS(text, words) ck_assert_msg(strstr((text), (words)) != NULL, "%s", (text))

static const struct config no_file;
static char data[LIMIT_PATH];
static struct text report;

static void set_up(void)
{
    (void)text_copy(data, sizeof(data), "/tmp/refused-XXXXXX");
    ck_assert_ptr_nonnull(mkdtemp(data));
    report = text_new(LIMIT_FILE);
}

static void tear_down(void)
{
    (void)dir_remove(data, NULL);
    (void)unsetenv("PGVIGIL_CONFIGURATION");
    text_done(&report);
}

static enum err_code check_file(const char *postgresql, const char *more)
{
    struct err err;
    auto_text struct text yaml = text_newf(
        LIMIT_FILE,
        "scope: demo\nname: n1\netcd3: {host: 'e:2379'}\nrestapi: {listen: '*:8008', connect_address: 'n1:8008'}\n"
        "postgresql: {listen: '*:5432', connect_address: 'n1:5432', data_dir: %s, %s}\n%s",
        data, postgresql, more);
    (void)setenv("PGVIGIL_CONFIGURATION", text_str(&yaml), 1);
    text_clear(&report);
    return settings_check(NULL, false, &report, &err);
}

static const struct {
    const char *json, *words;
} refused[] = {
    { "{\"postgresql\": {\"pg_hba_primary\": [\"host all all all reject\"]}}",
      "use postgresql.pg_hba," },
    { "{\"postgresql\": {\"pg_ident_replica\": [\"a b c\"]}}", "use postgresql.pg_ident," },
    { "{\"postgresql\": {\"parameters_standby_leader\": {\"ssl\": \"on\"}}}",
      "use postgresql.parameters," },
    { "{\"postgresql\": {\"pg_hosts\": [\"a b c\"]}}", "pg_hosts.conf" },
    { "{\"postgresql\": {\"pg_hosts_primary\": [\"a b c\"]}}", "pg_hosts.conf" },
    { "{\"postgresql\": {\"pre_promote\": \"fence\"}}", "local file" },
    { "{\"postgresql\": {\"custom_conf\": \"/etc/own.conf\"}}", "local file" },
    { "{\"synchronous_cross_site\": \"balanced\"}", "prefer_remote" },
};
enum { N_REFUSED = sizeof(refused) / sizeof(refused[0]) };

START_TEST(a_request_cannot_add_one_but_may_leave_it)
{
    struct err err;
    auto_json json_t *with = json_loads(refused[_i].json, 0, NULL), *without = json_object();
    ck_assert_int_eq(settings_check_change(without, with, &no_file, NULL, &err), ERR_INVALID);
    HAS(err.text, refused[_i].words);
    auto_json json_t *changed = json_deep_copy(with);
    json_object_set_new(changed, "ttl", json_integer(20));
    ck_assert_int_eq(settings_check_change(with, changed, &no_file, NULL, &err), ERR_OK);
    ck_assert_int_eq(settings_check_change(with, without, &no_file, NULL, &err), ERR_OK);
}
END_TEST

START_TEST(in_etcd_it_is_reported_and_stays_in_the_saved_copy)
{
    struct settings_repair repair;
    auto_json json_t *stored = json_loads(refused[_i].json, 0, NULL);
    settings_repair(stored, NULL, &repair);
    settings_repair_describe(&repair, &report);
    HAS(text_str(&report), refused[_i].words);
    ck_assert(json_equal(repair.known, stored) && !repair.forced_pause);
    settings_repair_done(&repair);
}
END_TEST

START_TEST(the_check_reads_the_saved_copy)
{
    char path[LIMIT_PATH];
    const char *json = refused[_i].json;
    ck_assert_int_eq(
        file_replace(path_join(path, data, DATADIR_DYNAMIC), json, strlen(json), 0600, NULL),
        ERR_OK);
    ck_assert_int_eq(check_file("", ""), ERR_INVALID);
    HAS(text_str(&report), DATADIR_DYNAMIC);
    HAS(text_str(&report), refused[_i].words);
}
END_TEST

static void expect_start_without(const char *words)
{
    struct config *config;
    struct settings *settings;
    struct err err;
    HAS(text_str(&report), words);
    ck_assert_int_eq(config_load(NULL, false, false, &config, &report, &err), ERR_OK);
    HAS(config->refused, words);
    auto_json json_t *first = settings_default_config(config);
    ck_assert_int_eq(settings_check_change(NULL, first, config, NULL, &err), ERR_OK);
    ck_assert_int_eq(settings_new(first, config, &settings, &report, &err), ERR_OK);
    settings_free(settings);
    config_free(config);
}

START_TEST(in_bootstrap_it_fails_the_check_but_not_the_start)
{
    auto_text struct text more = text_newf(LIMIT_FILE, "bootstrap: {dcs: %s}", refused[_i].json);
    ck_assert_int_eq(check_file("", text_str(&more)), ERR_INVALID);
    HAS(text_str(&report), "bootstrap.dcs.");
    expect_start_without(refused[_i].words);
}
END_TEST

START_TEST(so_it_does_in_the_local_file)
{
    ck_assert_int_eq(check_file("pg_hba_primary: [host all all all reject]", ""), ERR_INVALID);
    expect_start_without("postgresql.pg_hba_primary: not supported");
    ck_assert_int_eq(check_file("", "citus: {group: 0, database: app}"), ERR_INVALID);
    expect_start_without("citus: not supported");
}
END_TEST

START_TEST(the_other_keys_of_patroni_5_pass)
{
    ck_assert_int_eq(
        check_file(
            "pre_promote: /bin/true, rewind: [debug], parameters_primary: {}",
            "site: east\nbootstrap: {dcs: {synchronous_cross_site: REMOTE_ONLY, "
            "manage_synchronized_standby_slots: true, standby_cluster: {host: h, application_name: a}}}"),
        ERR_OK);
    ck_assert_ptr_null(strstr(text_str(&report), "unknown"));
    ck_assert_ptr_null(strstr(text_str(&report), "synchronized_standby_slots"));
    ck_assert_int_eq(check_file("parameters: {synchronized_standby_slots: own}",
                                "bootstrap: {dcs: {manage_synchronized_standby_slots: true}}"),
                     ERR_OK);
    HAS(text_str(&report), "does not override");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("refused");
    TCase *tests = tcase_create("refused");
    tcase_add_checked_fixture(tests, set_up, tear_down);
    tcase_add_loop_test(tests, a_request_cannot_add_one_but_may_leave_it, 0, N_REFUSED);
    tcase_add_loop_test(tests, in_etcd_it_is_reported_and_stays_in_the_saved_copy, 0, N_REFUSED);
    tcase_add_loop_test(tests, the_check_reads_the_saved_copy, 0, N_REFUSED);
    tcase_add_loop_test(tests, in_bootstrap_it_fails_the_check_but_not_the_start, 0, N_REFUSED);
    tcase_add_test(tests, so_it_does_in_the_local_file);
    tcase_add_test(tests, the_other_keys_of_patroni_5_pass);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
