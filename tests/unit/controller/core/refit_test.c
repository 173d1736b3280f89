#include "controller/core/refit.h"

#include <check.h>

#include "tests/unit/controller/core/claims_fixture.h"
#include "tests/unit/support/suite.h"

/* db-1 has just got a data claim from the template, but the values want twice its size. */
static void setup(void)
{
    install_on_claims();
    recreate_standby_pod();
    data_1->created_ms = view.wall.ms;
    storage.wanted[CLAIM_DATA].size_bytes = 2000;
}

static bool takes(enum replacement_action wanted)
{
    const struct rollout_decision step = after(0).step;
    return step.action == ROLLOUT_REPLACE && step.replacement.refit &&
           step.replacement.action == wanted && step.replacement.ordinal == 1 &&
           step.replacement.kind == CLAIM_DATA;
}

static void stop_pod(void)
{
    ck_assert(takes(REPLACEMENT_HOLD_POD));
    db[1].refitting = true;
    ck_assert_int_eq(action(), ROLLOUT_DELETE);
    terminate(&db[1]);
    if (db[1].node[0] == '\0')
        return;
    ck_assert_int_eq(action(), ROLLOUT_WAIT);
    db[1].ended = true;
    db[1].grace_ms = 0;
}

START_TEST(only_the_new_claim_is_created_again_and_only_once)
{
    storage.wanted[CLAIM_ETCD].size_bytes = 2000;
    const struct claim former = *data_1;
    stop_pod();
    cluster.known = false; /* a passing doubt */
    ck_assert_int_eq(after(1000).step.action, ROLLOUT_WAIT);
    cluster.known = true;
    ck_assert(takes(REPLACEMENT_DELETE_CLAIM));
    data_1->deleting = true;
    ck_assert(takes(REPLACEMENT_UNPROTECT_CLAIM));
    *data_1 = (struct claim){ 0 };
    ck_assert(takes(REPLACEMENT_CREATE_CLAIM) && after(0).step.replacement.bytes == 2000);
    *data_1 = former; /* as if a webhook had changed the size */
    data_1->values.size_bytes = 2000;
    ck_assert(takes(REPLACEMENT_RELEASE_POD));
}
END_TEST

enum { DOUBTS = 20 };

static void raise_doubt(int n)
{
    data_1->binding = n == 0 ? BINDING_FOREIGN : BINDING_OWN;
    data_1->created_ms -= n == 1 ? REFIT_SAME_POD_MS + 1 : 0;
    data_1->labelled = n != 2;
    data_1->request_bytes += n == 3;
    db[1].was_ready = n == 4;
    db[1].node_unreachable = n == 5;
    cluster.known = n != 6;
    cluster.paused = n == 7;
    cluster.members[0].stalled = n == 8;
    cluster.sync.leader[3] = n == 9 ? '1' : '0';
    cluster.sync.standbys.n = n == 10;
    db[0].ready = n != 11;
    db[0].deleting = n == 12;
    data_0->deleting = n == 13;
    view.voters.known = n != 14;
    witness->deleting = n == 15;
    storage.known = n != 16;
    storage.wanted[CLAIM_DATA].size_bytes = n == 17 ? 400 : 2000;
    storage.refused_at.ms = n == 18 ? view.now.ms : 0;
    if (n == 19)
        set_roles(1, 0);
}

START_TEST(a_pod_is_not_stopped_in_doubt)
{
    raise_doubt(_i);
    ck_assert_int_eq(takes(REPLACEMENT_HOLD_POD), _i == DOUBTS);
}
END_TEST

START_TEST(a_doubt_after_the_stop_keeps_the_claim_and_releases_the_pod)
{
    stop_pod();
    raise_doubt(_i);
    ck_assert(!takes(REPLACEMENT_DELETE_CLAIM));
    (void)after(REFIT_DOUBT_MS);
    ck_assert(takes(REPLACEMENT_RELEASE_POD));
}
END_TEST

START_TEST(a_clone_continues_unless_it_cannot_fit)
{
    ck_assert_int_eq(after(REFIT_CLONE_MS).step.action, ROLLOUT_WAIT);
    storage.members[0].usage[CLAIM_DATA].free = 100;
    ck_assert(takes(REPLACEMENT_HOLD_POD));
    storage.refused_at = view.now;
    ck_assert_int_eq(after(3600000).step.action, ROLLOUT_WAIT);
}
END_TEST

START_TEST(an_unbound_claim_needs_no_cluster_and_is_kept_if_it_binds)
{
    unbind_standby();
    cluster.known = false;
    stop_pod();
    ck_assert(takes(REPLACEMENT_DELETE_CLAIM));
    data_1->binding = BINDING_FOREIGN;
    (void)after(REFIT_DOUBT_MS);
    ck_assert(takes(REPLACEMENT_RELEASE_POD));
}
END_TEST

START_TEST(a_pending_claim_is_left_alone_until_the_values_change)
{
    unbind_standby();
    storage.wanted[CLAIM_DATA].size_bytes = 1000;
    ck_assert_int_eq(after(3600000).step.action, ROLLOUT_WAIT);
    SET_TEXT(storage.templates[CLAIM_DATA].class, "mistyped");
    SET_TEXT(data_1->class, "mistyped");
    ck_assert(takes(REPLACEMENT_HOLD_POD));
}
END_TEST

START_TEST(a_pending_claim_of_an_earlier_installation_gets_time_to_bind)
{
    unbind_standby();
    storage.set_created_ms = data_1->created_ms + 1;
    data_1->generated = true;
    ck_assert_int_eq(action(), ROLLOUT_WAIT);
    ck_assert_int_eq(after(REFIT_PENDING_MS).step.action, ROLLOUT_WAIT); /* a restored pod */
    db[1].created_ms = storage.set_created_ms;
    data_1->generated = false;
    ck_assert_int_eq(action(), ROLLOUT_WAIT);
    data_1->generated = true;
    ck_assert(takes(REPLACEMENT_HOLD_POD));
}
END_TEST

START_TEST(a_missing_claim_is_created_only_in_place_of_an_outdated_template)
{
    remove_pod(&db[1]);
    *data_1 = (struct claim){ 0 };
    ck_assert(takes(REPLACEMENT_CREATE_CLAIM));
    storage.wanted[CLAIM_DATA].size_bytes = 1000;
    ck_assert(action() == ROLLOUT_WAIT);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("refit");
    TCase *tcase = tcase_create("refit");
    tcase_add_checked_fixture(tcase, setup, NULL);
    tcase_add_test(tcase, only_the_new_claim_is_created_again_and_only_once);
    tcase_add_loop_test(tcase, a_pod_is_not_stopped_in_doubt, 0, DOUBTS + 1);
    tcase_add_loop_test(tcase, a_doubt_after_the_stop_keeps_the_claim_and_releases_the_pod, 0,
                        DOUBTS);
    tcase_add_test(tcase, a_clone_continues_unless_it_cannot_fit);
    tcase_add_test(tcase, an_unbound_claim_needs_no_cluster_and_is_kept_if_it_binds);
    tcase_add_test(tcase, a_pending_claim_is_left_alone_until_the_values_change);
    tcase_add_test(tcase, a_pending_claim_of_an_earlier_installation_gets_time_to_bind);
    tcase_add_test(tcase, a_missing_claim_is_created_only_in_place_of_an_outdated_template);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
