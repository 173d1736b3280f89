#include "sidecar/core/health/unsearched.h"

#include "tests/unit/support/suite.h"

enum { DATABASES = 1000, STRIDE = 3 };

static bool has(const struct unsearched *set, int64_t oid)
{
    for (size_t i = 0; i < set->n; i++)
        if (set->listed[i] == oid)
            return true;
    return oid >= set->from;
}

/* One search of the set, in which every database whose number is a multiple of `failing` fails. */
static unsigned search(struct unsearched *set, int64_t failing)
{
    unsigned visited = 0;
    int64_t done = -1;
    for (int64_t n = 1; n <= DATABASES; n++) {
        int64_t oid = STRIDE * n;
        if (!has(set, oid))
            continue;
        visited++;
        (void)unsearched_remove(set, done + 1, oid - 1);
        if (n % failing == 0)
            unsearched_add(set, oid);
        else
            (void)unsearched_remove(set, oid, oid);
        done = oid;
    }
    (void)unsearched_remove(set, done + 1, INT64_MAX);
    return visited;
}

START_TEST(only_failures_are_searched_again)
{
    struct unsearched set = { .from = 0 };
    ck_assert_uint_eq(search(&set, 100), DATABASES);
    ck_assert_uint_eq(search(&set, 200), 10);
    ck_assert(!unsearched_is_empty(&set));
    ck_assert_uint_eq(search(&set, DATABASES + 1), 5);
    ck_assert(unsearched_is_empty(&set));
}
END_TEST

START_TEST(a_full_list_loses_no_failure)
{
    struct unsearched set = { .from = 0 };
    for (int round = 0; round < 2; round++) {
        (void)search(&set, 2);
        for (int64_t n = 2; n <= DATABASES; n += 2)
            ck_assert(has(&set, STRIDE * n));
    }
    (void)search(&set, DATABASES + 1);
    ck_assert(unsearched_is_empty(&set));
}
END_TEST

START_TEST(a_database_that_was_searched_is_no_progress)
{
    struct unsearched set = { .from = 0 };
    (void)search(&set, 100);
    ck_assert(!unsearched_remove(&set, STRIDE, STRIDE));
    ck_assert(unsearched_remove(&set, 300, 300));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("core/unsearched");
    TCase *tests = tcase_create("unsearched");
    tcase_add_test(tests, only_failures_are_searched_again);
    tcase_add_test(tests, a_full_list_loses_no_failure);
    tcase_add_test(tests, a_database_that_was_searched_is_no_progress);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
