#include "sidecar/core/remote/branches.h"

#include "tests/unit/support/suite.h"

enum { SEGMENT = 1 << 24, FIRST = 5, FORK = FIRST * SEGMENT + 4096, TIMELINES = 64 };
enum { EARLIER = 900, PROMOTED = 1000, LATER = 1100 };

static struct timeline own;
static struct branch_marks marks;
static struct side_branches branches;
static struct mono now;
static struct wall since;
static lsn_t position;
static uint64_t oldest; /* of timeline 1 */
static unsigned fetches;
static uint32_t restored;
static struct {
    struct timeline history;
    uint64_t segments; /* from FIRST on */
    int64_t commit_ms, promoted_ms;
    uint64_t read_from; /* the offset that was last requested for its first segment */
} archive[TIMELINES];

static void setup(void)
{
    for (uint32_t tli = 0; tli < TIMELINES; tli++) {
        archive[tli].history.tli = 0;
        archive[tli].segments = 0;
    }
    own = (struct timeline){ 3, 1, { { 1, FORK } } };
    archive[3].history = own;
    archive[3].segments = 1;
    archive[3].promoted_ms = PROMOTED;
    marks.n = fetches = restored = 0;
    now.ms = 1000;
    since.ms = 0;
    position = FORK;
    oldest = FIRST;
    branches_init(&branches, &own, &marks, SEGMENT, since);
}

static struct fetch fetch(struct fetch_request request)
{
    const struct wal_file file = request.file;
    fetches++;
    if (file.segment == WAL_HISTORY)
        return (struct fetch){ .history = archive[file.tli].history, .restored = restored };
    if (file.segment < (file.tli == 1 ? oldest : FIRST) ||
        file.segment >= FIRST + archive[file.tli].segments)
        return (struct fetch){ .outcome = FETCH_NOTHING };
    ck_assert(request.reads_times);
    if (file.segment == FIRST)
        archive[file.tli].read_from = request.times_from;
    return (
        struct fetch){ FETCH_NEW, .data_end = SEGMENT,
                       .times = { archive[file.tli].commit_ms, archive[file.tli].promoted_ms } };
}

static void pass(bool thorough)
{
    now.ms += 10000;
    for (branches_begin_pass(&branches, thorough, position); !branches_pass_is_over(&branches);) {
        const struct fetch result = fetch(branches_next_file(&branches));
        branches_handle_fetch(&branches, &result, now);
    }
}

static uint32_t unexplained(void)
{
    branches_init(&branches, &own, &marks, SEGMENT, since);
    pass(true);
    return branches_unexplained(&branches).tli;
}

static void archive_commits(uint32_t tli, uint64_t segments, int64_t commit_ms)
{
    archive[tli].segments += segments;
    archive[tli].commit_ms = commit_ms;
}

START_TEST(a_failover_explains_the_commits_before_it)
{
    ck_assert(unexplained() == 0 && fetches == 2);
    archive_commits(1, 1, 0);
    ck_assert_uint_eq(unexplained(), 0);
    archive_commits(1, 20, EARLIER);
    ck_assert(unexplained() == 0 && archive[1].read_from == FORK % SEGMENT);
    archive_commits(1, 20, EARLIER);
    ck_assert_uint_eq(unexplained(), 1);
}
END_TEST

START_TEST(one_commit_after_the_promotion_is_unexplained)
{
    archive_commits(1, 1, LATER);
    ck_assert(unexplained() == 1 && branches_unexplained(&branches).from == FORK);
    branch_marks_put(&marks, branches_unexplained(&branches));
    ck_assert(!branches_are_current(&branches, &own, &marks));
    ck_assert(unexplained() == 0 && branches_are_current(&branches, &own, &marks));
}
END_TEST

enum recall { OF_FAILOVER, OF_EARLIER_FAILOVER, OF_COPY, OF_OTHER_TIMELINE, RECALLS };

START_TEST(a_successor_is_recalled_after_a_cleanup)
{
    static struct side_branches earlier;
    archive_commits(1, 3, _i == OF_COPY ? LATER : EARLIER);
    pass(false);
    earlier = branches;
    earlier.own.tli += _i == OF_OTHER_TIMELINE;
    if (_i == OF_EARLIER_FAILOVER)
        own = (struct timeline){ 4, 2, { { 1, FORK }, { 3, FORK + SEGMENT } } };
    archive[3].segments = 0;
    oldest = FIRST + 1;
    position = FORK + SEGMENT;
    ck_assert_uint_eq(unexplained(), 1);
    branches_init(&branches, &own, &marks, SEGMENT, since);
    branches_recall_successors(&branches, &earlier);
    pass(true);
    ck_assert_uint_eq(branches_unexplained(&branches).tli, _i <= OF_EARLIER_FAILOVER ? 0 : 1);
}
END_TEST

START_TEST(a_restore_explains_nothing_unless_it_was_in_place)
{
    archive_commits(1, 10000, EARLIER);
    archive[3].promoted_ms = 0;
    ck_assert(unexplained() == 1 && fetches < 100);
    restored = 3;
    ck_assert_uint_eq(unexplained(), 0);
}
END_TEST

START_TEST(a_missing_successor_explains_nothing_until_it_arrives)
{
    archive_commits(1, 1, EARLIER);
    archive[3].segments = 0;
    ck_assert_uint_eq(unexplained(), 1);
    archive[3].segments = 1;
    pass(true);
    ck_assert_uint_eq(branches_unexplained(&branches).tli, 0);
}
END_TEST

/* The old timeline's commits between the two forks are only in the sibling's file. */
START_TEST(a_sibling_is_read_from_where_the_histories_part)
{
    archive[2].history = (struct timeline){ 2, 1, { { 1, FORK + 800 } } };
    archive_commits(2, 1, LATER);
    ck_assert(unexplained() == 2 && archive[2].read_from == FORK % SEGMENT);
    struct branch_mark parent = branch_left_by(&own, 1);
    parent.dismissed = true;
    branch_marks_put(&marks, parent);
    ck_assert_uint_eq(unexplained(), 0);
}
END_TEST

START_TEST(every_sibling_and_earlier_ancestor_is_searched)
{
    own = (struct timeline){ 60, 3, { { 1, FORK }, { 3, FORK + 8 }, { 4, FORK + 16 } } };
    archive[60].segments = 1;
    archive[60].promoted_ms = PROMOTED;
    for (uint32_t tli = 50; tli < 59; tli++)
        archive[tli].history = (struct timeline){ .tli = tli };
    archive[59].history = (struct timeline){ 59, 1, { { 1, FORK } } };
    archive[40].history = (struct timeline){ 40, 1, { { 1, FORK } } };
    archive_commits(59, 1, EARLIER);
    ck_assert_uint_eq(unexplained(), 0);
    archive_commits(1, 1, LATER);
    ck_assert_uint_eq(unexplained(), 1);
    archive_commits(40, 1, LATER);
    ck_assert_uint_eq(unexplained(), 40);
    branches_init(&branches, &own, &marks, SEGMENT, since);
    for (int i = 0; i < 2 * SIDE_BRANCHES_MAX; i++)
        pass(false);
    ck_assert_uint_eq(branches_unexplained(&branches).tli, 40);
    fetches = 0;
    pass(false);
    ck_assert_uint_eq(fetches, 4);
}
END_TEST

START_TEST(a_slow_backlog_is_no_growth)
{
    for (int i = 0; i < 20; i++) {
        archive_commits(1, 1, i % 2 == 0 ? EARLIER : 0);
        pass(false);
        ck_assert_uint_eq(branches_alive(&branches).tli, 0);
    }
    archive_commits(1, 1, LATER);
    pass(false);
    const struct branch_mark mark = branches_alive(&branches);
    ck_assert(mark.tli == 1 && mark.commit_ms == LATER && mark.promoted_ms == PROMOTED);
}
END_TEST

START_TEST(without_the_successor_only_growth_with_new_commits_counts)
{
    archive[3].segments = 0;
    since.ms = PROMOTED;
    branches_init(&branches, &own, &marks, SEGMENT, since);
    for (int i = 0; i < 12; i++) {
        ck_assert_uint_eq(branches_alive(&branches).tli, 0);
        archive_commits(1, 1, i < 9 ? EARLIER : PROMOTED + 60000);
        pass(false);
    }
    ck_assert_uint_eq(branches_alive(&branches).tli, 1);
}
END_TEST

START_TEST(a_timeline_that_is_ahead_is_found_without_its_first_segments)
{
    oldest = FIRST + 3;
    position = FORK + (lsn_t)4 * SEGMENT;
    ck_assert(unexplained() == 0 && fetches == 3);
    archive_commits(1, 6, LATER);
    ck_assert_uint_eq(unexplained(), 1);
    branches_init(&branches, &own, &marks, SEGMENT, since);
    pass(false);
    ck_assert_uint_eq(branches_alive(&branches).tli, 1);
}
END_TEST

START_TEST(a_sibling_with_a_mark_is_left_out_until_that_changes)
{
    archive[2].history = (struct timeline){ 2, 1, { { 1, FORK } } };
    archive_commits(2, 1000000, LATER);
    ck_assert_uint_eq(unexplained(), 2);
    branch_marks_put(&marks, branches_unexplained(&branches));
    ck_assert_uint_eq(unexplained(), 0);
    marks.marks[0].dismissed = true;
    ck_assert(!branches_are_current(&branches, &own, &marks));
}
END_TEST

START_TEST(only_the_last_ancestors_are_searched)
{
    own = (struct timeline){ .tli = 21, .n = 20 };
    for (uint32_t i = 0; i < own.n; i++)
        own.entries[i] = (struct timeline_entry){ i + 1, FORK + 8 * i };
    ck_assert(unexplained() == 0 && fetches == 8);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("branches");
    TCase *tests = tcase_create("branches");
    tcase_add_checked_fixture(tests, setup, NULL);
    tcase_add_test(tests, a_failover_explains_the_commits_before_it);
    tcase_add_test(tests, one_commit_after_the_promotion_is_unexplained);
    tcase_add_loop_test(tests, a_successor_is_recalled_after_a_cleanup, 0, RECALLS);
    tcase_add_test(tests, a_restore_explains_nothing_unless_it_was_in_place);
    tcase_add_test(tests, a_missing_successor_explains_nothing_until_it_arrives);
    tcase_add_test(tests, a_sibling_is_read_from_where_the_histories_part);
    tcase_add_test(tests, every_sibling_and_earlier_ancestor_is_searched);
    tcase_add_test(tests, a_slow_backlog_is_no_growth);
    tcase_add_test(tests, a_sibling_with_a_mark_is_left_out_until_that_changes);
    tcase_add_test(tests, only_the_last_ancestors_are_searched);
    tcase_add_test(tests, without_the_successor_only_growth_with_new_commits_counts);
    tcase_add_test(tests, a_timeline_that_is_ahead_is_found_without_its_first_segments);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
