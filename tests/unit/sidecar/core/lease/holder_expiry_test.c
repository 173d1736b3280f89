#include "sidecar/core/lease/holder_expiry.h"

#include "tests/unit/support/suite.h"

enum { LEASE = 800, TTL_MS = 10000 };

static struct holder_expiry expiry;
static struct dcs_view dcs;
static struct holder_lease_reply gone;

static void setup(void)
{
    expiry = (struct holder_expiry){ 0 };
    dcs = (struct dcs_view){ .loaded = true, .holder = { .exists = true, .lease_id = LEASE } };
    gone = (struct holder_lease_reply){ .lease_id = LEASE,
                                        .record_revision = 5,
                                        .known_term = 2,
                                        .ttl_s = -1,
                                        .revision = 5,
                                        .term = 2 };
}

static int64_t gone_at_ms(void)
{
    return holder_expiry_time(&expiry, &dcs, TTL_MS).ms;
}

START_TEST(the_wait_runs_from_the_first_sight_of_the_last_renewal)
{
    holder_expiry_note_renewal(&expiry, 7, 3000, (struct mono){ 1000 });
    ck_assert_int_eq(gone_at_ms(), MONO_NEVER.ms);
    ck_assert(holder_expiry_needs_lease_query(&expiry, &dcs));
    ck_assert(holder_expiry_note_lease_reply(&expiry, &gone));
    ck_assert(!holder_expiry_needs_lease_query(&expiry, &dcs));
    holder_expiry_note_renewal(&expiry, 7, 3000, (struct mono){ 2000 });
    holder_expiry_note_renewal(&expiry, 0, 0, (struct mono){ 2000 });
    ck_assert_int_eq(gone_at_ms(), 1000 + TTL_MS);
    holder_expiry_note_renewal(&expiry, 8, 30000, (struct mono){ 2000 });
    ck_assert_int_eq(gone_at_ms(), 2000 + 30000);
}
END_TEST

START_TEST(only_a_current_etcd_member_proves_that_a_lease_is_gone)
{
    struct holder_lease_reply lives = gone, old_term = gone, behind = gone;
    lives.ttl_s = 0;
    old_term.term--;
    behind.revision--;
    ck_assert(!holder_expiry_note_lease_reply(&expiry, &lives));
    ck_assert(!holder_expiry_note_lease_reply(&expiry, &old_term));
    ck_assert(!holder_expiry_note_lease_reply(&expiry, &behind));
    ck_assert_int_eq(gone_at_ms(), MONO_NEVER.ms);
}
END_TEST

START_TEST(the_proof_is_for_one_lease_in_one_etcd)
{
    ck_assert(holder_expiry_note_lease_reply(&expiry, &gone));
    ck_assert_int_eq(gone_at_ms(), 0); /* no renewal record */
    dcs.holder.lease_id++;
    ck_assert_int_eq(gone_at_ms(), MONO_NEVER.ms);
    dcs.holder.lease_id--;
    holder_expiry_reset(&expiry);
    ck_assert_int_eq(gone_at_ms(), MONO_NEVER.ms);
}
END_TEST

START_TEST(only_a_key_that_was_lost_is_waited_for)
{
    for (int why = 0; why < 4; why++) {
        setup();
        dcs.loaded = why != 0;
        dcs.leader_exists = why == 1;
        dcs.holder.exists = why != 2;
        dcs.holder.released = why == 3;
        ck_assert(!holder_expiry_needs_lease_query(&expiry, &dcs));
        ck_assert(holder_expiry_note_lease_reply(&expiry, &gone));
        ck_assert_int_eq(gone_at_ms(), MONO_NEVER.ms);
    }
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("core/holder_expiry");
    TCase *tests = tcase_create("holder_expiry");
    tcase_add_checked_fixture(tests, setup, NULL);
    tcase_add_test(tests, the_wait_runs_from_the_first_sight_of_the_last_renewal);
    tcase_add_test(tests, only_a_current_etcd_member_proves_that_a_lease_is_gone);
    tcase_add_test(tests, the_proof_is_for_one_lease_in_one_etcd);
    tcase_add_test(tests, only_a_key_that_was_lost_is_waited_for);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
