#include "sidecar/postgres/probe/upstream.h"

#include "tests/unit/support/suite.h"

/* A standby that restores from an archive is not told to give up its data between two segments. */
START_TEST(test_wal_that_may_come)
{
    struct upstream upstream = { .next = 1 << 24 };
    ck_assert(!upstream_must_recheck(&upstream, false));
    upstream.removed_lsn = upstream.next;
    ck_assert(upstream_must_recheck(&upstream, false));
    ck_assert(!upstream_must_recheck(&upstream, true));
    upstream.wal_missing = true;
    ck_assert(!upstream_must_recheck(&upstream, false));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("probe/upstream");
    TCase *tests = tcase_create("upstream");
    tcase_add_test(tests, test_wal_that_may_come);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
