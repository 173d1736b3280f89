#include <check.h>
#include <stdio.h>
#include <string.h>

#include "base/clean.h"
#include "restore/history_file.h"
#include "restore/lineage.h"
#include "tests/unit/support/suite.h"
#include "json/json.h"

#define FROM_1 "1\t0/5000000\tno recovery target specified\n"
#define LATER_1 "1\t0/80000A0\tno recovery target specified\n"

#define RESTORED                                                                                   \
    "1\t0/5000000\trestored in place as timeline 2 from timeline 1 at Unix ms 99000: before 1970\n"

struct archived {
    const char *history;
    int created_s, last_segment, last_archived_s;
};

static const struct {
    struct archived timelines[3];
    uint32_t backup_tli, backup_segment, backup_s;
    uint32_t chosen;   /* 0: refused */
    lsn_t promoted_at; /* where the cluster recorded the start of timeline 2 */
} archives[] = {
    /* A failover. One that lost the last backup looks like a copy in a repository that was copied. */
    { { { "", 0, 4, 90 }, { FROM_1, 100, 9, 200 } }, 1, 2, 50, 2, 0 },
    { { { "", 0, 7, 90 }, { FROM_1, 100, 9, 200 } }, 1, 6, 80, 0, 0 },
    /* The demoted primary archives its last segment late. */
    { { { "", 0, 8, 110 }, { LATER_1, 100, 9, 200 } }, 1, 2, 50, 2, 0 },
    /* A copy: without and with a later backup, and with a backup of its own. */
    { { { "", 0, 5, 110 }, { FROM_1, 100, 9, 200 } }, 1, 2, 50, 0, 0 },
    { { { "", 0, 7, 160 }, { FROM_1, 100, 9, 200 } }, 1, 6, 150, 1, 0 },
    { { { "", 0, 7, 160 }, { FROM_1, 100, 9, 200 } }, 2, 6, 150, 0, 0 },
    /* The same in a repository that was copied, in the order of the file names. */
    { { { "", 0, 9, 90 }, { FROM_1, 100, 6, 110 } }, 1, 2, 50, 0, 0 },
    /* A recovery target: a copy's, or the cluster's own, which has been backed up since. */
    { { { "", 0, 4, 90 }, { "1\t0/4000100\tbefore 2026\n", 100, 9, 200 } }, 1, 2, 50, 0, 0 },
    { { { "", 0, 4, 90 }, { "1\t0/4000100\tbefore 2026\n", 100, 9, 200 } }, 2, 6, 150, 2, 0 },
    /* The cluster was promoted past a copy that still runs. */
    { { { "", 0, 7, 140 }, { FROM_1, 100, 9, 300 }, { LATER_1, 150, 9, 200 } }, 1, 2, 50, 3, 0 },
    /* The same, and the copy has taken the latest backup. */
    { { { "", 0, 7, 140 }, { FROM_1, 100, 9, 300 }, { LATER_1, 150, 9, 400 } }, 2, 6, 250, 0, 0 },
    /* A copy of the old timeline, made after a failover. */
    { { { "", 0, 4, 90 }, { FROM_1, 100, 9, 300 }, { FROM_1, 150, 6, 200 } }, 1, 2, 50, 0, 0 },
    { { { "", 0, 4, 90 }, { FROM_1, 100, 9, 300 }, { FROM_1, 150, 6, 200 } }, 2, 8, 250, 2, 0 },
    /* A former primary archives past the fork, and completes a backup there. */
    { { { "", 0, 9, 110 }, { FROM_1, 100, 6, 200 } }, 1, 2, 50, 2, 0x5000000 },
    { { { "", 0, 9, 110 }, { FROM_1, 100, 6, 200 } }, 1, 7, 80, 2, 0x5000000 },
    /* A restore in place that abandons the latest backup, and a failover after it. */
    { { { "", 0, 9, 100 }, { RESTORED, 100, 6, 200 } }, 1, 7, 80, 2, 0 },
    { { { "", 0, 9, 100 },
        { RESTORED, 100, 5, 140 },
        { RESTORED "2\t0/60000A0\tx\n", 150, 7, 200 } },
      1,
      2,
      50,
      3,
      0 },
    /* A drill has restored in place elsewhere, and the cluster has gone on with its backups. */
    { { { "", 0, 9, 400 }, { RESTORED, 100, 6, 200 } }, 1, 8, 300, 1, 0 },
    /* A backup that began in the second of the restore does not show that. */
    { { { "", 0, 9, 100 }, { RESTORED, 100, 6, 200 } }, 1, 7, 99, 2, 0 },
    /* A copy has taken the number of the recorded timeline. */
    { { { "", 0, 9, 110 }, { FROM_1, 100, 6, 200 } }, 1, 2, 50, 0, 0x8000000 },
};

START_TEST(follows_the_clusters_own_timeline)
{
    struct branch branches[3] = { 0 };
    struct lineage lineage = { .branches = branches };
    for (; lineage.n < 3 && archives[_i].timelines[lineage.n].history != NULL; lineage.n++) {
        const struct archived *archived = &archives[_i].timelines[lineage.n];
        struct branch *branch = &branches[lineage.n];
        uint32_t tli = (uint32_t)lineage.n + 1;
        ck_assert_int_eq(timeline_parse(tli, archived->history, &branch->history, NULL), ERR_OK);
        branch->restore = restore_mark_find(archived->history);
        branch->created.ms = archived->created_s * INT64_C(1000);
        branch->last_archived.ms = archived->last_archived_s * INT64_C(1000);
        (void)snprintf(branch->last_segment, WAL_NAME_MAX, "%08X%016X", tli,
                       (unsigned)archived->last_segment);
    }
    struct backup backup = { .tli = archives[_i].backup_tli,
                             .end = ((lsn_t)archives[_i].backup_segment << 24) + 0x100,
                             .began = { archives[_i].backup_s * INT64_C(1000) },
                             .ended = { archives[_i].backup_s * INT64_C(1000) + 2000 } };
    (void)snprintf(backup.last_segment, WAL_NAME_MAX, "%08X%016X", backup.tli,
                   archives[_i].backup_segment);
    auto_json json_t *promotions =
        json_pack("{s:I}", "00000002", (json_int_t)archives[_i].promoted_at);
    const struct catalog catalog = { .n = 1, .backups = &backup, .promotions = promotions };
    struct err err;
    uint32_t chosen = 0;
    enum err_code code = lineage_choose_timeline(&lineage, &catalog, &chosen, &err);
    ck_assert_uint_eq(chosen, archives[_i].chosen);
    ck_assert_int_eq(code, chosen != 0 ? ERR_OK : ERR_CONFLICT);
}
END_TEST

START_TEST(the_segment_size_follows_from_a_backup)
{
    struct backup backup = { .last_segment = "000000010000000100000003", .end = 0x10C000100 };
    const struct catalog catalog = { .n = 1, .backups = &backup };
    ck_assert_uint_eq(catalog_segment_size(&catalog), 64 << 20);
}
END_TEST

static const char *const histories[][2] = {
    { "1\t0/60\ta\n\n2\t0/50\tbefore x\n", "1\t0/50\tbefore x\n" },
    { "1\t0/40\ta\n\n2\t0/60\tb\n\n4\t0/70\tc\n\n5\t0/50\td\n", "1\t0/40\ta\n\n2\t0/50\td\n" },
    { "1\t0/60\ta\n\n2\t0/30\tb\n\n3\t0/50\tc\n", "" }, /* the source's own past */
    { "1\t0/50\ta\n\n2\t0/50\tb\n", "" },
    { "", "" },
};

START_TEST(a_new_history_names_the_real_parent)
{
    auto_text struct text straight = text_new(LIMIT_FILE);
    ck_assert_int_eq(history_file_fix_parent(histories[_i][0], &straight),
                     histories[_i][1][0] != '\0');
    ck_assert_str_eq(text_str(&straight), histories[_i][1]);
}
END_TEST

START_TEST(a_time_in_a_try_is_refused_if_a_later_try_has_no_wal)
{
    struct branch branches[3] = { { .history.tli = 1 },
                                  { .history.tli = 2, .restore = { 2, 1, { 100 } } },
                                  { .restore = { 4, 3, { 300 } } } };
    const struct lineage lineage = { 3, branches };
    ck_assert_int_eq(timeline_parse(4, LATER_1, &branches[2].history, NULL), ERR_OK);
    ck_assert_int_eq(lineage_check_time(&lineage, 4, (struct wall){ 99 }, NULL), ERR_OK);
    ck_assert_int_eq(lineage_check_time(&lineage, 4, (struct wall){ 150 }, NULL), ERR_CONFLICT);
    ck_assert_int_eq(lineage_check_time(&lineage, 4, (struct wall){ 300 }, NULL), ERR_OK);
    ck_assert_int_eq(lineage_check_time(&lineage, 2, (struct wall){ 150 }, NULL), ERR_OK);
}
END_TEST

START_TEST(a_time_means_the_timeline_that_was_live_then)
{
    struct branch branches[3] = { { .history.tli = 1 },
                                  { .history.tli = 2 },
                                  { .history.tli = 3 } };
    const struct lineage lineage = { 3, branches };
    auto_text struct text text = text_new(LIMIT_FILE);
    restore_mark_add(RESTORED "\n2\t0/6000000\tat restore point \"x\"",
                     &(struct restore_mark){ 3, 2, { 200000 } }, &text);
    branches[1].restore = restore_mark_find(RESTORED);
    branches[2].restore = restore_mark_find(text_str(&text));
    ck_assert_uint_eq(lineage_timeline_at(&lineage, 3, (struct wall){ 98000 }), 1);
    ck_assert_uint_eq(lineage_timeline_at(&lineage, 3, (struct wall){ 150000 }), 2);
    ck_assert_uint_eq(lineage_timeline_at(&lineage, 3, (struct wall){ 200000 }), 3);
    ck_assert_uint_eq(restore_mark_find("1\t0/1\trestored in place as timeline 2").timeline, 0);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("lineage");
    TCase *tc = tcase_create("lineage");
    tcase_add_loop_test(tc, follows_the_clusters_own_timeline, 0,
                        sizeof(archives) / sizeof(archives[0]));
    tcase_add_test(tc, the_segment_size_follows_from_a_backup);
    tcase_add_loop_test(tc, a_new_history_names_the_real_parent, 0,
                        sizeof(histories) / sizeof(histories[0]));
    tcase_add_test(tc, a_time_in_a_try_is_refused_if_a_later_try_has_no_wal);
    tcase_add_test(tc, a_time_means_the_timeline_that_was_live_then);
    suite_add_tcase(suite, tc);
    return suite_run(suite);
}
