#include "sidecar/core/election/failover_timing.h"

#include "tests/unit/support/suite.h"

static struct failover_timing timing;
static struct dcs_view dcs;
static struct key_progress progress;

static void setup(void)
{
    timing = (struct failover_timing){ 0 };
    dcs = (struct dcs_view){ .leader_exists = true };
    progress = (struct key_progress){ .loaded = true };
}

/* The keys have reached this revision. The clock shows one second for each. */
static void see(int64_t revision)
{
    struct mono now = { revision * 1000 };
    progress.revision = revision;
    failover_timing_update(&timing, &dcs, progress, now);
    failover_timing_fill(&timing, &dcs, now);
}

static void request(int64_t revision)
{
    dcs.failover = (struct failover_request){ .exists = true, .mod_revision = revision };
}

START_TEST(a_request_must_follow_the_deletion_of_the_key)
{
    see(10);
    request(11);
    see(11);
    ck_assert(!dcs.failover.after_leader_loss);
    dcs.leader_exists = false;
    progress.leader_deleted_revision = 12;
    see(14);
    ck_assert(!dcs.failover.after_leader_loss);
    ck_assert_int_eq(dcs.failover.age_ms, 3000);
    request(13);
    see(15);
    ck_assert(dcs.failover.after_leader_loss);
    ck_assert_int_eq(dcs.failover.age_ms, 0);
    dcs.leader_exists = true;
    see(16);
    ck_assert(!dcs.failover.after_leader_loss);
}
END_TEST

START_TEST(a_new_process_does_not_know_when_either_happened)
{
    dcs.leader_exists = progress.loaded = false;
    see(0);
    progress.loaded = true;
    request(11);
    see(20);
    ck_assert(!dcs.failover.after_leader_loss);
    ck_assert_int_eq(dcs.failover.age_ms, INT64_MAX);
    request(21);
    see(21);
    ck_assert(dcs.failover.after_leader_loss);
    failover_timing_reset(&timing);
    request(22);
    see(30);
    ck_assert(!dcs.failover.after_leader_loss);
    ck_assert_int_eq(dcs.failover.age_ms, INT64_MAX);
}
END_TEST

START_TEST(a_release_is_dated_by_the_holder_record)
{
    dcs.leader_exists = false;
    dcs.holder = (struct lease_holder){ .exists = true, .released = true, .mod_revision = 10 };
    request(11);
    see(20);
    ck_assert(dcs.failover.after_leader_loss);
}
END_TEST

START_TEST(a_request_from_the_time_of_a_leader_that_was_never_seen_accepts_no_loss)
{
    dcs.leader_exists = false;
    progress.leader_deleted_revision = 10;
    see(10);
    request(25);
    progress.renewed_revision = 28;
    see(31);
    ck_assert(!dcs.failover.after_leader_loss);
    request(32);
    see(32);
    ck_assert(dcs.failover.after_leader_loss);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("core/failover_timing");
    TCase *tests = tcase_create("failover_timing");
    tcase_add_checked_fixture(tests, setup, NULL);
    tcase_add_test(tests, a_request_must_follow_the_deletion_of_the_key);
    tcase_add_test(tests, a_new_process_does_not_know_when_either_happened);
    tcase_add_test(tests, a_release_is_dated_by_the_holder_record);
    tcase_add_test(tests, a_request_from_the_time_of_a_leader_that_was_never_seen_accepts_no_loss);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
