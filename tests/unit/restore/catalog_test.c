#include <check.h>
#include <string.h>

#include "base/clean.h"
#include "pgbackrest/window.h"
#include "restore/catalog.h"
#include "tests/unit/support/suite.h"

#define BACKUP(label, db, segment, lsn, stop)                                                      \
    "{\"label\":\"" label "\",\"database\":{\"id\":" #db "},\"archive\":{\"stop\":\"" segment      \
    "\"},\"lsn\":{\"stop\":\"" lsn "\"},\"timestamp\":{\"stop\":" #stop "}}"

/* Timeline 3 left timeline 1 at 0/5000000. Backup c is on the abandoned rest of timeline 1, and d on
 * the abandoned timeline 2. */
/* clang-format off */
static const char info[] =
    "[{\"repo\":[{\"status\":{\"code\":0}}],"
    "\"db\":[{\"id\":1,\"version\":\"16\"},{\"id\":2,\"version\":\"17\"}],"
    "\"archive\":[{\"database\":{\"id\":2},\"id\":\"17-2\",\"max\":\"00000003000000000000000A\"},"
    "{\"database\":{\"id\":1},\"id\":\"16-1\",\"max\":\"000000090000000000000001\"}],\"backup\":["
    BACKUP("old", 1, "000000010000000000000001", "0/1000100", 50) ","
    BACKUP("a", 2, "000000010000000000000002", "0/2000100", 100) ","
    BACKUP("b", 2, "000000010000000000000004", "0/4000100", 200) ","
    BACKUP("c", 2, "000000010000000000000005", "0/5000100", 300) ","
    BACKUP("d", 2, "000000020000000000000006", "0/6000100", 400) ","
    BACKUP("e", 2, "000000030000000000000008", "0/8000100", 500) "]}]";
/* clang-format on */

static const struct {
    struct target_args words;
    const char *label; /* NULL: refused */
} choices[] = {
    { { .latest = "true" }, "e" },
    { { .name = "point" }, "e" },
    { { .time = "1970-01-01 00:08:21Z" }, "e" },
    { { .time = "1970-01-01 00:08:20.9Z" }, "b" }, /* e may have ended later in that second */
    { { .time = "1970-01-01 01:02:00+01" }, "a" },
    { { .time = "1970-01-01 00:01:40Z" }, NULL },
    { { .time = "1970-01-01 00:30:00Z" }, NULL }, /* long after the last WAL */
    { { .time = "1971-01-01 00:00:00Z" }, NULL },
    { { .lsn = "0/8000100" }, "e" },
    { { .lsn = "0/80000FF" }, "b" },
    { { .lsn = "0/20000FF" }, NULL },
    { { .lsn = "0/9000000", .backup = "a" }, "a" },
    { { .lsn = "0/3000000", .backup = "b" }, NULL },
    { { .latest = "true", .backup = "c" }, NULL },
    { { .latest = "true", .backup = "b" }, "b" },
    { { .latest = "true", .backup = "a" }, NULL }, /* it is overdue */
};

START_TEST(chooses_the_newest_backup_that_leads_to_the_target)
{
    const struct timeline timeline = { .tli = 3, .n = 1, .entries = { { 1, 0x5000000 } } };
    struct catalog catalog;
    struct target target;
    size_t index = 99;
    ck_assert_int_eq(catalog_parse(info, NULL, &catalog, NULL), ERR_OK);
    ck_assert_str_eq(catalog.version, "17");
    ck_assert_uint_eq(segment_timeline(catalog.last_segment), 3);
    catalog.last_archived.ms = 600000;
    catalog.backups[0].overdue = true;
    catalog_filter_by_timeline(&catalog, &timeline);
    ck_assert_int_eq(target_parse(&choices[_i].words, &target, NULL), ERR_OK);
    enum err_code code =
        catalog_choose_backup(&catalog, &target, (struct wall){ 9000000 }, &index, NULL);
    ck_assert_int_eq(code, choices[_i].label != NULL ? ERR_OK : ERR_INVALID);
    if (code == ERR_OK)
        ck_assert_str_eq(catalog.backups[index].label, choices[_i].label);
    catalog_done(&catalog);
}
END_TEST

START_TEST(the_window_names_both_ends)
{
    auto_text struct text text = text_new(LIMIT_REASON);
    struct catalog catalog;
    ck_assert_int_eq(catalog_parse(info, NULL, &catalog, NULL), ERR_OK);
    window_describe(catalog.backups[0].ended.ms / 1000, 600, &text);
    ck_assert_str_eq(text_str(&text),
                     WINDOW_WORDS "1970-01-01 00:01:41+00 to 1970-01-01 00:10:00+00");
    catalog_done(&catalog);
}
END_TEST

START_TEST(the_search_for_a_restore_point_ends_at_the_oldest_backup)
{
    const struct catalog catalog = { .n = 10 };
    const size_t expected[] = { 8, 6, 2, 0 };
    size_t index = 9;
    for (size_t i = 0; i < 4; i++) {
        index = catalog_next_earlier_backup(&catalog, index);
        ck_assert_uint_eq(index, expected[i]);
    }
}
END_TEST

static bool selects_old_generation(struct target target, int major)
{
    struct catalog catalog;
    ck_assert_int_eq(
        catalog_parse(info, &(struct generation_wish){ &target, major }, &catalog, NULL), ERR_OK);
    bool old = text_equal(catalog.archive_id, "16-1");
    ck_assert_uint_eq(catalog.n, old ? 1 : 5);
    catalog_done(&catalog);
    return old;
}

START_TEST(the_target_selects_the_generation)
{
    ck_assert(!selects_old_generation((struct target){ .kind = TARGET_LATEST }, 16));
    ck_assert(selects_old_generation((struct target){ .kind = TARGET_LATEST, .backup = "old" }, 0));
    ck_assert(selects_old_generation((struct target){ .kind = TARGET_TIME, .time = { 70000 } }, 0));
    ck_assert(
        !selects_old_generation((struct target){ .kind = TARGET_TIME, .time = { 150000 } }, 16));
    ck_assert(selects_old_generation((struct target){ .kind = TARGET_LSN, .lsn = 0x1800000 }, 0));
    ck_assert(selects_old_generation((struct target){ .kind = TARGET_NAME }, 16));
    ck_assert(!selects_old_generation((struct target){ .kind = TARGET_NAME }, 0));
}
END_TEST

START_TEST(a_target_after_an_upgrade_is_told_from_one_before_it)
{
    struct target target = { .kind = TARGET_TIME, .time = { 70000 } };
    struct catalog catalog;
    ck_assert_int_eq(catalog_parse(info, &(struct generation_wish){ &target, 0 }, &catalog, NULL),
                     ERR_OK);
    ck_assert_int_eq(catalog.later_from_s, 101);
    ck_assert(!catalog_target_follows_upgrade(&catalog, &target)); /* the end is not known */
    catalog.last_archived.ms = 70000;
    ck_assert(!catalog_target_follows_upgrade(&catalog, &target));
    target.time.ms++;
    ck_assert(catalog_target_follows_upgrade(&catalog, &target));
    (void)text_copy(catalog.last_segment, WAL_NAME_MAX, "000000010000000000000001");
    target = (struct target){ .kind = TARGET_LSN, .lsn = 0x1FFFFFF };
    ck_assert(!catalog_target_follows_upgrade(&catalog, &target));
    target.lsn++;
    ck_assert(catalog_target_follows_upgrade(&catalog, &target));
    catalog.outdated = false;
    ck_assert(!catalog_target_follows_upgrade(&catalog, &target));
    catalog_done(&catalog);
}
END_TEST

START_TEST(an_unreadable_repository_is_not_an_unused_one)
{
    struct catalog catalog;
    ck_assert_int_eq(
        catalog_parse("[{\"repo\":[{\"status\":{\"code\":99}}]}]", NULL, &catalog, NULL),
        ERR_UNREACHABLE);
    ck_assert_int_eq(catalog_parse("[]", NULL, &catalog, NULL), ERR_PROTOCOL);
    ck_assert_int_eq(
        catalog_parse("[{\"repo\":[{\"status\":{\"code\":1}}]}]", NULL, &catalog, NULL), ERR_OK);
    ck_assert(!catalog.exists);
    catalog_done(&catalog);
    ck_assert_int_eq(
        catalog_parse("[{\"repo\":[{\"status\":{\"code\":2}}]}]", NULL, &catalog, NULL), ERR_OK);
    ck_assert(catalog.exists);
    catalog_done(&catalog);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("catalog");
    TCase *tc = tcase_create("catalog");
    tcase_add_loop_test(tc, chooses_the_newest_backup_that_leads_to_the_target, 0,
                        sizeof(choices) / sizeof(choices[0]));
    tcase_add_test(tc, the_window_names_both_ends);
    tcase_add_test(tc, the_search_for_a_restore_point_ends_at_the_oldest_backup);
    tcase_add_test(tc, the_target_selects_the_generation);
    tcase_add_test(tc, a_target_after_an_upgrade_is_told_from_one_before_it);
    tcase_add_test(tc, an_unreadable_repository_is_not_an_unused_one);
    suite_add_tcase(suite, tc);
    return suite_run(suite);
}
