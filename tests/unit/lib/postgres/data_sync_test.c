#include "postgres/data_sync.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/file.h"
#include "base/text.h"
#include "sidecar/postgres/conf/conf_survey.h"
#include "tests/unit/support/suite.h"

static struct pg_paths place;

static void setup(void)
{
    char path[LIMIT_PATH];
    text_copy(place.data, sizeof(place.data), "/tmp/data_sync_test.XXXXXX");
    ck_assert_ptr_nonnull(mkdtemp(place.data));
    text_copy(place.conf_dir, sizeof(place.conf_dir), place.data);
    text_copy(place.state_dir, sizeof(place.state_dir), place.data);
    ck_assert_int_eq(dir_make(path_join(path, place.data, "pg_tblspc"), 0700, NULL), ERR_OK);
}

static void teardown(void)
{
    ck_assert_int_eq(dir_remove(place.data, NULL), ERR_OK);
}

START_TEST(linux_reports_errors_since_5_8)
{
    ck_assert(data_sync_kernel_reports_errors("5.8.0") &&
              data_sync_kernel_reports_errors("5.15.0-91-generic") &&
              data_sync_kernel_reports_errors("6.1.0"));
    ck_assert(!data_sync_kernel_reports_errors("5.7.19") &&
              !data_sync_kernel_reports_errors("4.18.0-553.el8") &&
              !data_sync_kernel_reports_errors(""));
}
END_TEST

START_TEST(wal_and_tablespaces_are_covered)
{
    char link[LIMIT_PATH];
    struct err err;
    path_join(link, place.data, _i == 0 ? "pg_wal" : "pg_tblspc/16384");
    ck_assert_int_eq(symlink("/proc", link), 0);
    ck_assert(!data_sync_is_reliable(place.data) && !data_sync_suits_postgres(place.data));
    ck_assert(unlink(link) == 0 && symlink("/nowhere", link) == 0);
    ck_assert_int_eq(data_sync(place.data, &err), ERR_SYSTEM);
    ck_assert_ptr_nonnull(strstr(err.text, link));
}
END_TEST

START_TEST(the_users_method_wins)
{
    static const char *const files[] = { "unread.conf", "base.conf", "postgresql.auto.conf" };
    static const char own[] = DATA_SYNC_PARAMETER " = fsync\n";
    char path[LIMIT_PATH], conf[] = "# header\ninclude 'base.conf'\n";
    ck_assert_int_eq(
        file_replace_unsynced(path_join(path, place.data, files[_i]), own, strlen(own), 0600, NULL),
        ERR_OK);
    struct conf_survey *survey =
        conf_survey_new(&place, &(struct conf_files){ .conf = conf }, CONF_STARTING);
    bool reliable = data_sync_is_reliable(place.data);
    ck_assert(conf_survey_uses_syncfs(survey) == (reliable && _i == 0));
    ck_assert((strstr(survey->conf, "default\ninclude 'base.conf'") != NULL) == reliable);
    conf_survey_free(survey);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("postgres/data_sync");
    TCase *tests = tcase_create("data_sync");
    tcase_set_timeout(tests, 60); /* syncfs waits for other programs' writes too */
    tcase_add_checked_fixture(tests, setup, teardown);
    tcase_add_test(tests, linux_reports_errors_since_5_8);
    tcase_add_loop_test(tests, wal_and_tablespaces_are_covered, 0, 2);
    tcase_add_loop_test(tests, the_users_method_wins, 0, 3);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
