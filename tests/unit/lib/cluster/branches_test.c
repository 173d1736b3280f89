#include "cluster/branches_json.h"

#include "base/clean.h"
#include "cluster/timeline_reuse.h"
#include "tests/unit/support/suite.h"

static const struct timeline first = { .tli = 1 };
static const struct timeline copy = { 2, 1, { { 1, 100 } } };
static const struct timeline its_successor = { 3, 2, { { 1, 100 }, { 2, 200 } } };
static const struct timeline sibling = { 3, 1, { { 1, 300 } } };

static struct branch_marks dismissing(struct branch_mark mark)
{
    struct branch_marks all = { .n = 0 };
    mark.dismissed = true;
    branch_marks_put(&all, mark);
    return all;
}

START_TEST(a_dismissal_covers_descendants_but_no_other_use_of_the_number)
{
    const struct branch_marks all = dismissing(branch_beyond(&its_successor, &first));
    const struct timeline same_number = { 2, 1, { { 1, 400 } } };
    ck_assert_uint_eq(all.marks[0].tli, 2);
    ck_assert(branch_marks_dismissal(&all, &copy, 101) &&
              !branch_marks_dismissal(&all, &copy, 100));
    ck_assert(branch_marks_dismissal(&all, &its_successor, UINT64_MAX));
    ck_assert(!branch_marks_dismissal(&all, &first, UINT64_MAX));
    ck_assert(!branch_marks_dismissal(&all, &sibling, UINT64_MAX));
    ck_assert(!branch_marks_dismissal(&all, &same_number, UINT64_MAX));
    ck_assert_uint_eq(branch_beyond(&its_successor, &copy).tli, 3);
    ck_assert_uint_eq(branch_beyond(&its_successor, &same_number).tli, 2);
}
END_TEST

START_TEST(a_timeline_that_was_left_is_dismissed_from_the_fork_on)
{
    const struct branch_marks all = dismissing(branch_left_by(&copy, 1));
    ck_assert(!branch_marks_dismissal(&all, &its_successor, UINT64_MAX));
    ck_assert(!branch_marks_dismissal(&all, &first, 100));
    ck_assert(branch_marks_dismissal(&all, &sibling, UINT64_MAX));
}
END_TEST

START_TEST(the_oldest_mark_makes_room)
{
    struct branch_marks all = { .n = 0 };
    for (uint32_t tli = 2; tli < BRANCH_MARKS_MAX + 3; tli++)
        branch_marks_put(&all, (struct branch_mark){ tli, 100, 100, true });
    branch_marks_put(&all, (struct branch_mark){ 5, 100, 100, false });
    ck_assert(all.n == BRANCH_MARKS_MAX && all.marks[0].tli == 3);
    ck_assert(!branch_marks_undo(&all, 2) && !branch_marks_undo(&all, 5));
    ck_assert(branch_marks_undo(&all, 3) && all.marks[0].tli == 4);
}
END_TEST

START_TEST(json_keeps_the_valid_entries)
{
    struct branch_marks all = dismissing(branch_of_timeline(&copy, 2));
    auto_text struct text text = text_new(LIMIT_FILE);
    branch_marks_put(&all, branch_left_by(&copy, 1));
    branch_marks_write(&text, &all);
    ck_assert_str_eq(text_str(&text),
                     "[{\"timeline\":2,\"begin\":100,\"from\":100,\"dismissed\":true},"
                     "{\"timeline\":1,\"begin\":0,\"from\":100,\"dismissed\":false}]");
    const struct branch_marks read = branch_marks_from_json(text_str(&text));
    ck_assert(read.n == 2 && read.marks[0].dismissed &&
              branch_equal(&read.marks[1], &all.marks[1]));
    ck_assert_uint_eq(branch_marks_from_json("[7,{\"timeline\":-1,\"from\":1},{\"timeline\":1}]").n,
                      0);
    ck_assert_uint_eq(branch_marks_from_json("{").n, 0);
}
END_TEST

START_TEST(a_timeline_whose_beginning_was_dropped_is_taken_as_shared)
{
    const struct timeline other = { 4, 2, { { 1, 100 }, { 2, 200 } } },
                          shortened = { 3, 1, { { 2, 200 } } };
    ck_assert_uint_eq(branch_beyond(&other, &shortened).tli, 4);
}
END_TEST

START_TEST(an_ancestors_number_is_reused_only_with_wal_and_a_known_beginning)
{
    const struct timeline mine = { 5, 2, { { 1, 100 }, { 2, 200 } } },
                          without_wal = { 5, 2, { { 1, 100 }, { 2, 100 } } };
    const struct timeline other_two = { 2, 1, { { 1, 150 } } }, no_two = { 3, 1, { { 1, 150 } } },
                          number_only = { .tli = 2 };
    ck_assert(history_reuses_number(&other_two, &mine));
    ck_assert(!history_reuses_number(&other_two, &without_wal));
    ck_assert(!history_reuses_number(&no_two, &mine));
    ck_assert(!history_reuses_number(&number_only, &mine));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("branches");
    TCase *tests = tcase_create("branches");
    tcase_add_test(tests, a_dismissal_covers_descendants_but_no_other_use_of_the_number);
    tcase_add_test(tests, a_timeline_that_was_left_is_dismissed_from_the_fork_on);
    tcase_add_test(tests, the_oldest_mark_makes_room);
    tcase_add_test(tests, json_keeps_the_valid_entries);
    tcase_add_test(tests, a_timeline_whose_beginning_was_dropped_is_taken_as_shared);
    tcase_add_test(tests, an_ancestors_number_is_reused_only_with_wal_and_a_known_beginning);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
