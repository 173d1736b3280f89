/* The check of a member's files, and the alarm restart-would-fail. */
#include "sidecar/service/start_watch.h"

#include <check.h>
#include <string.h>

#include "base/clean.h"
#include "base/file.h"
#include "sidecar/service/start_check.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/until.h"

#define SECRET "hunter2"
#define WITH_PASSWORD(yaml) "ctl: {authentication: {username: u, " yaml "}}\n"

static char directory[64];
static struct start_check check;
static struct alarms alarms;

static void write_config(const char *more, const char *pgvigil)
{
    auto_text struct text yaml =
        text_newf(LIMIT_FILE,
                  "scope: demo\nname: n1\nrestapi: {listen: '*:8008', connect_address: 'n1:8008'}\n"
                  "postgresql: {listen: '*:5432', connect_address: n1, data_dir: /d/data}\n"
                  "etcd3: {hosts: [e]}\npgvigil: {%s}\n%s",
                  pgvigil, more);
    ck_assert_int_eq(file_replace(check.config_path, yaml.data, yaml.len, 0600, NULL), ERR_OK);
}

static void enter(void)
{
    text_copy(directory, sizeof(directory), "/tmp/start_watch_test.XXXXXX");
    ck_assert_ptr_nonnull(mkdtemp(directory));
    check = (struct start_check){ .witness = false };
    path_join(check.config_path, directory, "pgvigil.yml");
    write_config("", "");
}

static void leave(void)
{
    ck_assert_int_eq(dir_remove(directory, NULL), ERR_OK);
}

static const struct {
    const char *yaml, *shown; /* NULL: the member would start */
} files[] = {
    { "", NULL },
    { "unknown_key: 1\n", NULL },
    { "tags: [\n", "at line " },
    { WITH_PASSWORD("password_file: " SECRET),
      "ctl.authentication.password_file (does not exist)" },
    { "log: {level: " SECRET "}\n", "at log.level" },
    { "bootstrap: {dcs: [" SECRET "]}\n", "at bootstrap.dcs" },
    { "ctl: {cacert: " SECRET "}\n", "the files for TLS" },
};

START_TEST(the_public_cause_names_the_place_but_no_value)
{
    write_config(files[_i].yaml, "");
    const struct start_problem problem = start_check_run(&check);
    ck_assert((problem.cause[0] != '\0') == (files[_i].shown != NULL));
    ck_assert_msg(files[_i].shown == NULL || strstr(problem.public_cause, files[_i].shown) != NULL,
                  "%s", problem.public_cause);
    ck_assert_ptr_null(strstr(problem.public_cause, SECRET));
}
END_TEST

START_TEST(the_tls_section_counts_once_the_cluster_uses_tls)
{
    char path[LIMIT_PATH];
    static const char record[] = "{\"verified\": true}";
    write_config("", "tls: {mode: auto, cert: /no/c, key: /no/k, ca: /no/a}");
    text_copy(check.state_dir, sizeof(check.state_dir), directory);
    ck_assert_int_eq(start_check_run(&check).cause[0], '\0');
    check.uses_tls = true;
    struct start_problem problem = start_check_run(&check);
    ck_assert_ptr_nonnull(strstr(problem.cause, "/no/a"));

    write_config("", "");
    ck_assert_int_eq(
        file_replace(path_join(path, directory, "tls.json"), record, strlen(record), 0600, NULL),
        ERR_OK);
    problem = start_check_run(&check);
    ck_assert_ptr_nonnull(strstr(problem.cause, "cannot be turned off"));
}
END_TEST

static bool has_alarm(const struct start_watch *watch)
{
    alarm_clear(&alarms, ALARM_RESTART_WOULD_FAIL);
    start_watch_add_alarm(watch, &alarms);
    return alarm_active(&alarms, ALARM_RESTART_WOULD_FAIL);
}

/* The first run checks periodically, and the second only on request. */
START_TEST(the_alarm_lasts_until_the_file_is_corrected)
{
    static const struct systemd no_systemd;
    struct config running = { .state_dir = directory }, *config = &running;
    struct loop *loop = loop_new();
    struct start_watch *watch =
        start_watch_new(&(struct start_watch_spec){ .loop = loop,
                                                    .config = &config,
                                                    .config_path = check.config_path,
                                                    .systemd = &no_systemd,
                                                    .interval_ms = _i == 0 ? 10 : 0,
                                                    .recheck_ms = 10 });
    ck_assert_str_eq(start_watch_check_now(watch), "");
    ck_assert(!has_alarm(watch));
    write_config(WITH_PASSWORD("password_file: " SECRET), "");
    if (_i == 1)
        ck_assert_ptr_nonnull(strstr(start_watch_check_now(watch), SECRET));
    WAIT_UNTIL(loop, has_alarm(watch));
    ck_assert_ptr_null(strstr(alarms.message[ALARM_RESTART_WOULD_FAIL], SECRET));
    write_config("", "");
    WAIT_UNTIL(loop, !has_alarm(watch));
    start_watch_free(watch);
    loop_free(loop);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("start_watch");
    TCase *tcase = tcase_create("files");
    tcase_add_checked_fixture(tcase, enter, leave);
    tcase_set_timeout(tcase, 30);
    tcase_add_loop_test(tcase, the_public_cause_names_the_place_but_no_value, 0,
                        sizeof(files) / sizeof(files[0]));
    tcase_add_test(tcase, the_tls_section_counts_once_the_cluster_uses_tls);
    tcase_add_loop_test(tcase, the_alarm_lasts_until_the_file_is_corrected, 0, 2);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
