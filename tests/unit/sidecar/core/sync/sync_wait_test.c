#include "sidecar/core/sync/sync_wait.h"

#include "tests/unit/support/suite.h"

static const struct {
    bool same_commit, standby_flushes;
    int64_t age_ms;
} loads[] = {
    { false, true, 0 }, /* saturated: commits always wait, but briefly */
    { true, false, 9000 },
    { false, false, 9000 }, /* clients cancel their commits and try again */
    { true, true, 9000 },   /* remote_apply, or a second standby, blocks them */
};

START_TEST(the_wait_ages_only_without_progress)
{
    struct sync_wait wait = { .position = LSN_NONE };
    struct pg_view pg = { .n_walsenders = 1,
                          .walsenders = { { .sync = true } },
                          .primary.waiters = 16 };
    int64_t age_ms = 0;
    for (int64_t ms = 1000; ms <= 10000; ms += 1000) {
        pg.position += 100;
        pg.walsenders[0].flush = loads[_i].standby_flushes ? pg.position - 1 : 1;
        pg.primary.waiting_for = loads[_i].same_commit ? 100 : LSN_NONE;
        age_ms = sync_wait_update(&wait, &pg, (struct mono){ ms });
    }
    ck_assert_int_eq(age_ms, loads[_i].age_ms);
    pg.primary.waiters = 0;
    ck_assert_int_eq(sync_wait_update(&wait, &pg, (struct mono){ 11000 }), 0);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("sync_wait");
    TCase *tests = tcase_create("sync_wait");
    tcase_add_loop_test(tests, the_wait_ages_only_without_progress, 0,
                        (int)(sizeof(loads) / sizeof(loads[0])));
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
