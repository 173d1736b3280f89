/* Telling a Patroni leader from ours, and what a member owes it. */
#include "sidecar/core/view/view.h"

#include <check.h>

#include "sidecar/core/lease/failsafe.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

static struct view view;

static void follow_with_record_at(int64_t revisions_after_the_key)
{
    view_of_standby(&view);
    view.dcs.holder = (struct lease_holder){
        .exists = true,
        .mod_revision = view.dcs.leader_create_revision + revisions_after_the_key,
    };
}

START_TEST(our_leader_keeps_its_records)
{
    follow_with_record_at(0);
    ck_assert(!view_has_stale_leader_records(&view));
    follow_with_record_at(5); /* adopted */
    ck_assert(!view_has_stale_leader_records(&view));
}
END_TEST

START_TEST(a_record_older_than_the_key_is_outdated)
{
    follow_with_record_at(-1);
    ck_assert(view_has_stale_leader_records(&view));
    view.dcs.holder.exists = false;
    ck_assert(!view_has_stale_leader_records(&view));
}
END_TEST

/* The promotion may still be abandoned, and the next candidate must then be measured by them. */
START_TEST(records_stay_until_the_promotion)
{
    follow_with_record_at(-1);
    for (size_t i = 0; i < view.dcs.n_peers; i++)
        view.dcs.peers[i].member.role = MEMBER_ROLE_REPLICA;
    ck_assert(!view_has_stale_leader_records(&view));
}
END_TEST

/* L6. Patroni writes no holder record and sends no ttl. */
START_TEST(a_promise_to_patroni_bars_the_race)
{
    view_of_leaderless(&view);
    view.policy.failsafe = true;
    view.dcs.failsafe = view_names("a", "b");
    view.dcs.holder = (struct lease_holder){ .exists = false };
    view.memory.started_at = view.now;
    DECIDES(&view, "race", ACT_ACQUIRE);
    failsafe_record_ack(&view.memory, view.now, &(struct failsafe_request){ .name = "b" },
                        VIEW_TTL_MS);
    DECIDES(&view, "race", ACT_WAIT);
    view.now = mono_add(view.now, VIEW_TTL_MS);
    DECIDES(&view, "race", ACT_ACQUIRE);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("foreign_leader");
    TCase *tcase = tcase_create("patroni");
    tcase_add_test(tcase, our_leader_keeps_its_records);
    tcase_add_test(tcase, a_record_older_than_the_key_is_outdated);
    tcase_add_test(tcase, records_stay_until_the_promotion);
    tcase_add_test(tcase, a_promise_to_patroni_bars_the_race);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
