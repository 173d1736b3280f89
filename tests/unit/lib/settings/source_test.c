/* The dynamic settings in another cluster's backup. */
#include "settings/source.h"

#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/file.h"
#include "base/limits.h"
#include "postgres/files.h"
#include "tests/unit/support/suite.h"
#include "json/json.h"

static struct text warning_for(const char *source, const char *present)
{
    auto_json json_t *a = json_loads(source, 0, NULL), *b = json_loads(present, 0, NULL);
    struct text warning = text_new(LIMIT_FILE);
    source_settings_warn(a, b, "/data", &warning);
    return warning;
}

START_TEST(the_warning_has_names_and_a_command_but_no_values)
{
    auto_text struct text warning = warning_for(
        "{\"ttl\": 10, \"synchronous_mode_strict\": true, \"slots\": {\"cdc\": {\"type\": \"logical\"}, \"plain\": null},"
        "\"postgresql\": {\"pg_hba\": [\"b\"], \"parameters\": {\"archive_command\": \"secret\"}}}",
        "{\"ttl\": 10, \"postgresql\": {\"pg_hba\": [\"a\"]}}");
    ck_assert_ptr_nonnull(strstr(
        text_str(&warning), ": synchronous_mode_strict, slots.cdc, slots.plain, postgresql.pg_hba, "
                            "postgresql.parameters.archive_command. "));
    ck_assert_ptr_nonnull(strstr(text_str(&warning), "--apply /data/" DATADIR_SOURCE_SETTINGS));
    ck_assert_ptr_null(strstr(text_str(&warning), "secret"));
}
END_TEST

START_TEST(nothing_lost_is_no_warning)
{
    auto_text struct text warning =
        warning_for("{\"ttl\": \"10\", \"postgresql\": {\"parameters\": {}}}",
                    "{\"ttl\": 10, \"failsafe_mode\": true}");
    source_settings_warn(NULL, NULL, "/data", &warning);
    ck_assert_str_eq(text_str(&warning), "");
}
END_TEST

START_TEST(the_copy_cannot_pause_or_demote_the_new_cluster)
{
    static const char saved[] =
        "{\"ttl\": 20, \"pause\": true, \"standby_cluster\": {\"host\": \"h\"}}";
    char data[] = "/tmp/source-XXXXXX", path[LIMIT_PATH];
    ck_assert_ptr_nonnull(mkdtemp(data));
    ck_assert_int_eq(
        file_replace(path_join(path, data, DATADIR_DYNAMIC), saved, strlen(saved), 0600, NULL),
        ERR_OK);
    auto_json json_t *source = source_settings_read(data, DATADIR_DYNAMIC);
    ck_assert_int_eq(source_settings_keep(data, source, NULL), ERR_OK);
    auto_json json_t *copy =
        json_load_file(path_join(path, data, DATADIR_SOURCE_SETTINGS), 0, NULL);
    ck_assert(json_object_size(copy) == 1 && json_int_at(copy, "ttl") == 20);
    ck_assert_int_eq(source_settings_keep(data, NULL, NULL), ERR_OK);
    ck_assert(file_is_absent(path));
    (void)dir_remove(data, NULL);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("source");
    TCase *tests = tcase_create("source");
    tcase_add_test(tests, the_warning_has_names_and_a_command_but_no_values);
    tcase_add_test(tests, nothing_lost_is_no_warning);
    tcase_add_test(tests, the_copy_cannot_pause_or_demote_the_new_cluster);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
