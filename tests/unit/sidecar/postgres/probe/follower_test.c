/* What the primary judges each member by (S5). */
#include "sidecar/postgres/probe/follower.h"

#include <check.h>
#include <stdlib.h>

#include "base/text.h"
#include "sidecar/postgres/probe/upstream.h"
#include "tests/unit/support/suite.h"

enum { FLUSHED = 0x3000000 };

static struct follower follower;
static struct pg_view primary;

static void setup(void)
{
    primary = (struct pg_view){ .position = FLUSHED, .waiters = 1, .n_walsenders = 2 };
    text_copy(primary.walsenders[0].name, LIMIT_NAME, "other");
    text_copy(primary.walsenders[1].name, LIMIT_NAME, "Node-2");
    follower_init(&follower, "node-2", (struct mono){ 1000 });
}

static void see(lsn_t flush, int64_t at_ms)
{
    primary.walsenders[1].flush = flush;
    follower_see(&follower, &primary, (struct mono){ at_ms });
}

/* While commits wait: who lies behind has to move, whatever the others do. */
START_TEST(test_progress)
{
    see(FLUSHED - 100, 2000);
    ck_assert_int_eq(follower.progress_at.ms, 2000);
    primary.walsenders[0].flush = FLUSHED;
    see(FLUSHED - 100, 3000);
    ck_assert_int_eq(follower.progress_at.ms, 2000);
    see(FLUSHED - 99, 4000);
    ck_assert_int_eq(follower.progress_at.ms, 4000);
    primary.waiters = 0;
    see(FLUSHED - 99, 5000);
    ck_assert_int_eq(follower.progress_at.ms, 5000);
}
END_TEST

/* Commits wait for another one, or (remote_apply) for its replay: it has flushed what there is. */
START_TEST(test_has_all)
{
    see(FLUSHED, 2000);
    see(FLUSHED, 3000);
    ck_assert_int_eq(follower.progress_at.ms, 3000);
}
END_TEST

/* A standby whose disk is full comes back again and again, and never gets any further. */
START_TEST(test_reconnects)
{
    see(FLUSHED - 100, 2000);
    primary.n_walsenders = 1;
    see(LSN_NONE, 3000);
    ck_assert_int_eq(follower.walsender_gone.ms, 3000);
    see(LSN_NONE, 3100);
    ck_assert_int_eq(follower.walsender_gone.ms, 3000);
    primary.n_walsenders = 2;
    see(LSN_NONE, 4000);
    ck_assert_int_eq(follower.walsender_gone.ms, MONO_NEVER.ms);
    see(FLUSHED - 200, 5000); /* what it has replayed */
    see(FLUSHED - 100, 5100); /* what it had already, sent again from the segment's beginning */
    ck_assert_int_eq(follower.progress_at.ms, 2000);
    see(FLUSHED - 99, 6000);
    ck_assert_int_eq(follower.progress_at.ms, 6000);
}
END_TEST

/* Who restores from an archive is not told, between two segments, to give up its data. */
START_TEST(test_wal_that_may_come)
{
    struct upstream upstream = { .next = 1 << 24 };
    ck_assert(!upstream_must_ask_again(&upstream, false));
    upstream.gone = upstream.next;
    ck_assert(upstream_must_ask_again(&upstream, false));
    ck_assert(!upstream_must_ask_again(&upstream, true));
    upstream.wal_missing = true;
    ck_assert(!upstream_must_ask_again(&upstream, false));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("follower");
    TCase *tcase = tcase_create("follower");
    tcase_add_checked_fixture(tcase, setup, NULL);
    tcase_add_test(tcase, test_progress);
    tcase_add_test(tcase, test_has_all);
    tcase_add_test(tcase, test_reconnects);
    tcase_add_test(tcase, test_wal_that_may_come);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
