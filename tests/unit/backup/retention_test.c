#include "backup/retention.h"

#include "base/clean.h"
#include "tests/unit/support/suite.h"
#include "json/json.h"

#define UNSET "Text.\n\ndefault: count\n"
#define CURRENT(values) "Text.\n\ncurrent:" values "\ndefault: count\n"
#define FULL(value)                                                                                \
    "\n  --repo-retention-full  count\n      [current=" value "]\n  --repo-type  type\n"

static const struct {
    const char *backup, *expire, *argument;
} rows[] = {
    { UNSET, UNSET, NULL },
    { CURRENT(" 2"), CURRENT(" 2"), NULL },
    { CURRENT(" 2"), UNSET, "--repo3-x=2" },
    { CURRENT(" 20"), CURRENT(" 2"), "--repo3-x=20" },
    { UNSET, CURRENT(" 1"), "--reset-repo3-x" },
    { CURRENT(" 4"), CURRENT("\n  repo1: 2\n  repo3: 4"), NULL },
    { CURRENT("\n  repo1: count\n  repo3: time"), UNSET, "--repo3-x=time" },
    { CURRENT("\n  repo31: 1"), CURRENT(" 1"), "--reset-repo3-x" },
    { "Text.\n\ncurrent:\n  repo1: 1\ndefault:\n  repo3: 1\n", UNSET, NULL },
};

START_TEST(expire_gets_the_backup_commands_values)
{
    auto_command struct command_line expire = { .n = 0 };
    retention_add_argument(&expire, "x", 3, rows[_i].backup, rows[_i].expire);
    ck_assert_pstr_eq(expire.args[0], rows[_i].argument);
}
END_TEST

START_TEST(only_visible_values_are_the_same)
{
    ck_assert(retention_is_same(FULL("2"), FULL("2")));
    ck_assert(!retention_is_same(FULL("2"), FULL("1")));
    ck_assert(!retention_is_same(FULL("<multi>"), FULL("<multi>")));
    ck_assert(!retention_is_same("", ""));
}
END_TEST

START_TEST(expiry_can_be_turned_off)
{
    ck_assert(
        retention_is_automatic("\n  --expire-auto  run [default=y]\n  --force  [current=false]"));
    ck_assert(!retention_is_automatic("\n  --expire-auto  run [current=false,\n      default=y]"));
}
END_TEST

static const char *const chain[][2] = { { "1F", "" },         { "2F", "" }, { "2F_3D", "2F" },
                                        { "2F_4I", "2F_3D" }, { "5F", "" }, { "5F_6I", "5F" },
                                        { "7F", "" },         { "8F", "" } };

static const struct {
    const char *overdue[8], *spared, *sets;
    bool wal, cuts_wal;
    int wal_of_fulls;
} holds[] = {
    /* 6F is the directory of an interrupted backup. */
    { { "1F", "2F", "2F_3D", "2F_4I", "5F", "5F_6I", "6F" },
      "2F_3D",
      "1F 2F_4I 5F ",
      true,
      true,
      2 },
    { { "1F" }, "1F", "", true, false, 4 },
    /* Only repo-retention-diff has passed it. */
    { { "1F", "2F_3D", "2F_4I" }, "2F_4I", "1F ", true, false, 4 },
    /* The configuration keeps all WAL. */
    { { "1F", "2F", "2F_3D", "2F_4I" }, "1F", "2F ", false, false, 9999999 },
};

START_TEST(only_the_verified_backup_outlasts_the_retention)
{
    auto_json json_t *backups = json_array(), *overdue = json_object();
    auto_text struct text sets = text_new(LIMIT_FILE);
    for (size_t i = 0; i < 2 * sizeof(chain) / sizeof(chain[0]); i++)
        json_array_append_new(backups,
                              json_pack("{s:s,s:s,s:{s:i}}", "label", chain[i / 2][0], "prior",
                                        chain[i / 2][1], "database", "repo-key", (int)(1 + i % 2)));
    for (const char *const *label = holds[_i].overdue; *label != NULL; label++) {
        auto_text struct text line =
            text_newf(LIMIT_FILE, "INFO: [DRY-RUN] repo1: remove expired backup %s", *label);
        retention_note_overdue(overdue, text_str(&line));
    }
    retention_note_overdue(overdue, holds[_i].wal
                                        ? "repo1: 17-1 remove archive, start = 1, stop = 2"
                                        : "repo1: 17-1 no archive to remove");
    const struct stanza stanza = { .backups = backups, .first_repo = 1 };
    struct partial_expiry plan = retention_spare(&stanza, overdue, holds[_i].spared);
    for (size_t i = 0; i < json_array_size(plan.sets); i++)
        text_addf(&sets, "%s ", json_string_value(json_array_get(plan.sets, i)));
    json_decref(plan.sets);
    ck_assert_str_eq(text_str(&sets), holds[_i].sets);
    ck_assert_int_eq(plan.wal_of_fulls, holds[_i].wal_of_fulls);
    ck_assert_int_eq(plan.cuts_wal, holds[_i].cuts_wal);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("backup/retention");
    TCase *tests = tcase_create("retention");
    tcase_add_loop_test(tests, expire_gets_the_backup_commands_values, 0,
                        sizeof(rows) / sizeof(rows[0]));
    tcase_add_test(tests, only_visible_values_are_the_same);
    tcase_add_test(tests, expiry_can_be_turned_off);
    tcase_add_loop_test(tests, only_the_verified_backup_outlasts_the_retention, 0,
                        sizeof(holds) / sizeof(holds[0]));
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
