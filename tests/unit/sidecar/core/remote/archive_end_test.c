/* The search for the end of an archive, against archives that are described by their file names. */
#include "sidecar/core/remote/archive_end.h"

#include <check.h>
#include <string.h>

#include "tests/unit/support/suite.h"

enum { SEGMENT = 16 << 20, POSITION = 5 * SEGMENT + 4096 };

#define FILE_4 "000000010000000000000004"
#define FILE_5 "000000010000000000000005"
#define FILE_6 "000000010000000000000006"
#define FILE_7 "000000010000000000000007"

static const struct archive {
    const char *same, *new; /* files that equal the local ones, and others */
    const char *failing;    /* exits with another status than a missing file */
    const char *hanging, *skipped;
    lsn_t fork;
    bool vouched, streams;
    enum archive_verdict verdict;
} archives[] = {
    { .same = FILE_4, .verdict = ARCHIVE_ENDS },
    { .same = FILE_5, .verdict = ARCHIVE_ENDS },
    { .same = "000000010000000000000002", .verdict = ARCHIVE_ENDS },
    { .verdict = ARCHIVE_UNPROVEN },
    { .vouched = true, .verdict = ARCHIVE_ENDS },
    { .same = FILE_4, .new = FILE_5, .verdict = ARCHIVE_HAS_MORE },
    { .new = FILE_5, .streams = true, .verdict = ARCHIVE_ENDS },
    { .same = FILE_5, .new = FILE_6, .verdict = ARCHIVE_HAS_MORE },
    { .same = FILE_5, .new = FILE_7, .verdict = ARCHIVE_HAS_GAP },
    { .same = FILE_5, .failing = FILE_6, .verdict = ARCHIVE_FAILS },
    { .same = FILE_5, .hanging = FILE_6, .vouched = true, .verdict = ARCHIVE_FAILS },
    { .same = FILE_4,
      .new = "00000002.history",
      .fork = POSITION + 8,
      .verdict = ARCHIVE_HAS_MORE },
    { .same = FILE_4, .new = "00000002.history", .fork = POSITION - 8, .verdict = ARCHIVE_ENDS },
    { .same = FILE_4, .new = "00000002.history", .fork = POSITION, .verdict = ARCHIVE_ENDS },
    { .same = FILE_4,
      .new = "00000002.history 000000020000000000000005",
      .fork = POSITION,
      .verdict = ARCHIVE_HAS_MORE },
    { .same = FILE_4, .new = "00000002.history", .verdict = ARCHIVE_FAILS },
    { .same = FILE_4, .skipped = "00000002.history", .verdict = ARCHIVE_ENDS },
    { .same = FILE_4,
      .skipped = "00000002.history",
      .new = "00000003.history",
      .fork = POSITION + 8,
      .verdict = ARCHIVE_HAS_MORE },
    { .same = FILE_4,
      .skipped = "00000002.history",
      .new = "00000021.history",
      .fork = POSITION + 8,
      .verdict = ARCHIVE_HAS_GAP },
    { .same = FILE_4, .new = "00000004.history", .fork = POSITION + 8, .verdict = ARCHIVE_HAS_GAP },
    { .same = FILE_4,
      .new = "00000003.history 000000030000000000000005",
      .fork = POSITION,
      .verdict = ARCHIVE_HAS_GAP },
    { .same = FILE_4, .new = "00000003.history", .fork = POSITION - 8, .verdict = ARCHIVE_ENDS },
};

static bool lists(const char *names, const char *name)
{
    return names != NULL && strstr(names, name) != NULL;
}

static const char *next_name(const struct archive_end *search, char ret_name[WAL_NAME_MAX])
{
    return wal_file_name(archive_end_next_file(search).file, SEGMENT, ret_name);
}

static struct fetch fetch_from(const struct archive *archive, const struct archive_end *search)
{
    char name[WAL_NAME_MAX];
    next_name(search, name);
    if (lists(archive->hanging, name))
        return (struct fetch){ .outcome = FETCH_BROKEN };
    if (lists(archive->skipped, name))
        return (struct fetch){ .outcome = FETCH_SKIPPED };
    if (lists(archive->same, name))
        return (struct fetch){ .outcome = FETCH_SAME };
    if (lists(archive->new, name))
        return (struct fetch){ FETCH_NEW, .history = { search->timeline.tli + 1 + search->tried,
                                                       archive->fork != LSN_NONE,
                                                       { { 1, archive->fork } } } };
    return (struct fetch){ FETCH_NOTHING, .status = lists(archive->failing, name) ? 2 : 1 };
}

static struct archive_end new_search(const struct archive *archive)
{
    return (struct archive_end){ .timeline = { .tli = 1 },
                                 .position = POSITION,
                                 .segment_size = SEGMENT,
                                 .remote_confirmed = archive->vouched,
                                 .streams = archive->streams };
}

/* The first `outage` fetches fail like those of missing files. */
static enum archive_verdict search_in(const struct archive *archive, int outage)
{
    struct archive_end search = new_search(archive);
    enum archive_verdict verdict = ARCHIVE_UNCHECKED;
    for (int fetches = 0; verdict == ARCHIVE_UNCHECKED; fetches++) {
        const struct fetch fetch =
            fetch_from(fetches < outage ? &(struct archive){ .same = NULL } : archive, &search);
        verdict = archive_end_handle_fetch(&search, &fetch);
    }
    return verdict;
}

START_TEST(verdicts)
{
    ck_assert_int_eq(search_in(&archives[_i], 0), archives[_i].verdict);
}
END_TEST

START_TEST(an_outage_is_not_the_end)
{
    const struct archive archive = { .same = FILE_4, .new = FILE_5 };
    ck_assert_int_ne(search_in(&archive, _i), ARCHIVE_ENDS);
}
END_TEST

START_TEST(earlier_segments_belong_to_earlier_timelines)
{
    char name[WAL_NAME_MAX];
    struct archive_end search = new_search(&archives[0]);
    search.timeline = (struct timeline){ .tli = 2, .n = 1 };
    search.timeline.entries[0] = (struct timeline_entry){ .tli = 1, .switch_at = POSITION - 8 };
    ck_assert_str_eq(next_name(&search, name), "000000020000000000000005");
    search.stage = STAGE_EARLIER_SEGMENT;
    search.missing = 5;
    ck_assert_str_eq(next_name(&search, name), FILE_4);
}
END_TEST

/* Every later timeline descends from another one than ours, so recovery can follow none. */
START_TEST(skips_a_bounded_number_of_unrelated_timelines)
{
    const struct fetch unrelated = { FETCH_NEW, .history = { 4, 1, { { 2, POSITION + 8 } } } };
    char name[WAL_NAME_MAX];
    struct archive_end search = new_search(&archives[0]);
    search.timeline.tli = 3;
    search.stage = STAGE_HISTORY;
    for (int i = 1; i < 64; i++)
        ck_assert_int_eq(archive_end_handle_fetch(&search, &unrelated), ARCHIVE_UNCHECKED);
    ck_assert_str_eq(next_name(&search, name), "00000043.history");
    ck_assert_int_eq(archive_end_handle_fetch(&search, &unrelated), ARCHIVE_UNPROVEN);
}
END_TEST

START_TEST(tries_a_bounded_number_of_earlier_segments)
{
    const struct fetch nothing = { FETCH_NOTHING, .status = 1 };
    struct archive_end search = new_search(&archives[0]);
    search.stage = STAGE_EARLIER_SEGMENT;
    search.missing = 100;
    search.position = search.missing * SEGMENT;
    for (int i = 1; i < 16; i++)
        ck_assert_int_eq(archive_end_handle_fetch(&search, &nothing), ARCHIVE_UNCHECKED);
    ck_assert_int_eq(archive_end_handle_fetch(&search, &nothing), ARCHIVE_UNPROVEN);
}
END_TEST

START_TEST(another_exit_status_in_the_recheck_is_a_failure)
{
    struct archive_end search = new_search(&archives[0]);
    while (search.stage != STAGE_RECHECK) {
        const struct fetch fetch = fetch_from(&archives[0], &search);
        ck_assert_int_eq(archive_end_handle_fetch(&search, &fetch), ARCHIVE_UNCHECKED);
    }
    const struct fetch failure = fetch_from(&(struct archive){ .failing = FILE_5 }, &search);
    ck_assert_int_eq(archive_end_handle_fetch(&search, &failure), ARCHIVE_FAILS);
}
END_TEST

static enum archive_verdict search_on_timeline_2(int64_t last_commit_ms, bool dismissed,
                                                 int fails_once)
{
    char name[WAL_NAME_MAX];
    struct archive_end search = { { 2, 1, { { 1, POSITION - 8 } } }, POSITION, SEGMENT };
    enum archive_verdict verdict = ARCHIVE_UNCHECKED;
    if (dismissed)
        branch_marks_put(&search.marks, branch_left_by(&search.timeline, 1));
    while (verdict == ARCHIVE_UNCHECKED) {
        next_name(&search, name);
        bool has = lists(FILE_4 FILE_5 "000000020000000000000005", name);
        int status = 1;
        if (fails_once != 0 && lists(FILE_5, name)) {
            status = fails_once;
            has = false;
            fails_once = 0;
        }
        verdict = archive_end_handle_fetch(
            &search, &(struct fetch){ has ? FETCH_SAME : FETCH_NOTHING, status, .data_end = has,
                                      .times = { last_commit_ms, .promoted_ms = 100 } });
    }
    return verdict;
}

START_TEST(a_timeline_that_was_left_counts_if_it_has_a_later_commit)
{
    ck_assert_int_eq(search_on_timeline_2(99, false, 0), ARCHIVE_ENDS);
    ck_assert_int_eq(search_on_timeline_2(101, false, 0), ARCHIVE_HAS_MORE);
    ck_assert_int_eq(search_on_timeline_2(101, false, 1), ARCHIVE_HAS_MORE);
    ck_assert_int_eq(search_on_timeline_2(101, false, 2), ARCHIVE_FAILS);
    ck_assert_int_eq(search_on_timeline_2(101, true, 0), ARCHIVE_ENDS);
}
END_TEST

/* The first of the two timelines has no segment of its own. */
START_TEST(a_second_failover_in_the_segment_has_more)
{
    const struct fetch second = { FETCH_NEW,
                                  .history = { 3, 2, { { 1, POSITION }, { 2, POSITION + 8 } } } };
    struct archive_end search = new_search(&archives[0]);
    search.stage = STAGE_HISTORY;
    search.tried = 1;
    ck_assert_int_eq(archive_end_handle_fetch(&search, &second), ARCHIVE_HAS_MORE);
}
END_TEST

START_TEST(a_dismissed_history_is_passed_over)
{
    static struct archive_end end = { .timeline = { .tli = 1 },
                                      .position = 100,
                                      .segment_size = 1 << 24,
                                      .stage = STAGE_HISTORY,
                                      .marks = { 1, { { 2, 200, 200, .dismissed = true } } } };
    const struct fetch later = { .outcome = FETCH_NEW, .history = { 2, 1, { { 1, 200 } } } };
    ck_assert_int_eq(archive_end_handle_fetch(&end, &later), ARCHIVE_UNCHECKED);
    end.marks.n = 0;
    ck_assert_int_eq(archive_end_handle_fetch(&end, &later), ARCHIVE_HAS_MORE);
}
END_TEST

START_TEST(the_surveys_promotion_times_are_taken_over)
{
    static const struct side_branches surveyed = {
        .own = { 2, 1, { { 1, 100 } } },
        .n = 1,
        .all = { { .tli = 1, .successor_read = true, .promoted_ms = 77 } }
    };
    static struct archive_end end = { .position = 200,
                                      .segment_size = 1 << 24,
                                      .stage = STAGE_HISTORY,
                                      .absent = 2,
                                      .surveyed = &surveyed };
    end.timeline = surveyed.own;
    ck_assert_int_eq(archive_end_handle_fetch(&end, &(struct fetch){ .outcome = FETCH_NOTHING }),
                     ARCHIVE_UNCHECKED);
    ck_assert_int_eq(end.branches.all[0].promoted_ms, 77);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("core/archive_end");
    TCase *tests = tcase_create("archive_end");
    tcase_add_loop_test(tests, verdicts, 0, sizeof(archives) / sizeof(archives[0]));
    tcase_add_loop_test(tests, an_outage_is_not_the_end, 0, 10);
    tcase_add_test(tests, earlier_segments_belong_to_earlier_timelines);
    tcase_add_test(tests, skips_a_bounded_number_of_unrelated_timelines);
    tcase_add_test(tests, tries_a_bounded_number_of_earlier_segments);
    tcase_add_test(tests, another_exit_status_in_the_recheck_is_a_failure);
    tcase_add_test(tests, a_timeline_that_was_left_counts_if_it_has_a_later_commit);
    tcase_add_test(tests, a_second_failover_in_the_segment_has_more);
    tcase_add_test(tests, a_dismissed_history_is_passed_over);
    tcase_add_test(tests, the_surveys_promotion_times_are_taken_over);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
