#include "sidecar/core/rejoin/former_receiver.h"

#include <check.h>

#include "tests/unit/support/suite.h"

START_TEST(it_ends_once_the_backlog_is_replayed)
{
    struct former_receiver former = { .pid = 0 };
    struct pg_view pg = { .position = 200, .standby = { .streaming = true, .replayed = 100 } };
    ck_assert(!former_receiver_must_end(&former, &pg, 7));
    pg.position = 400;
    pg.standby.replayed = 200;
    ck_assert(former_receiver_must_end(&former, &pg, 7));
    ck_assert(!former_receiver_must_end(&former, &pg, 8));
    pg.standby.streaming = false; /* it waits at the end of a timeline */
    ck_assert(former_receiver_must_end(&former, &pg, 8));
    ck_assert(!former_receiver_must_end(&former, &pg, 0));
}
END_TEST

START_TEST(a_former_receiver_ends_when_replay_has_run_out_of_wal)
{
    struct former_receiver former = { 0 };
    static struct pg_view pg = { .position = 200,
                                 .standby = { .streaming = true, .replayed = 100 } };
    ck_assert(!former_receiver_must_end(&former, &pg, 7));
    pg.standby.wal_exhausted = true;
    ck_assert(former_receiver_must_end(&former, &pg, 7));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("former_receiver");
    TCase *tests = tcase_create("end");
    tcase_add_test(tests, it_ends_once_the_backlog_is_replayed);
    tcase_add_test(tests, a_former_receiver_ends_when_replay_has_run_out_of_wal);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
