/* When a new claim that differs from the values is left alone. */
#include <string.h>

#include "controller/core/refit.h"
#include "tests/unit/controller/core/claims_fixture.h"
#include "tests/unit/support/suite.h"

static struct rollout_decision step;

static void setup(void)
{
    install_on_claims();
    recreate_standby_pod();
    data_1->created_ms = view.wall.ms;
    storage.wanted[CLAIM_DATA].size_bytes = 2000;
    ck_assert(refit_rule(&view, &step));
}

static bool takes(enum replacement_action wanted)
{
    return refit_rule(&view, &step) && step.replacement.action == wanted;
}

START_TEST(nothing_begins_during_another_change)
{
    view.set_known = _i != 0;
    view.witness_known = _i != 1;
    view.refusal = _i == 2 ? "invalid values" : NULL;
    view.witness_replacing = _i == 3;
    data_1->replace = _i == 4;
    db[1].deleting = _i == 5;
    witness->deleting = _i == 6;
    if (_i == 7)
        remove_pod(&db[1]);
    if (_i == 8)
        remove_pod(witness);
    ck_assert(!refit_rule(&view, &step));
}
END_TEST

START_TEST(asynchronous_mode_is_no_obstacle_but_a_scale_in_is)
{
    cluster.sync = (struct sync_state){ .exists = false };
    ck_assert(refit_is_due(&view, 1, CLAIM_DATA));
    view.replicas = 1;
    ck_assert(!refit_is_due(&view, 1, CLAIM_DATA));
}
END_TEST

START_TEST(a_smaller_claim_needs_evidence_that_the_data_fits)
{
    storage.wanted[CLAIM_DATA].size_bytes = 900;
    ck_assert(refit_is_due(&view, 1, CLAIM_DATA));
    storage.members[0].usage[CLAIM_DATA].size = 0;
    ck_assert(!refit_is_due(&view, 1, CLAIM_DATA));
    data_0->capacity_bytes = 900;
    ck_assert(refit_is_due(&view, 1, CLAIM_DATA));
}
END_TEST

START_TEST(a_claim_without_a_pod_gets_time_for_one)
{
    unbind_standby();
    remove_pod(&db[1]);
    ck_assert(!refit_rule(&view, &step));
    view.wall.ms += REFIT_SAME_POD_MS;
    ck_assert(takes(REPLACEMENT_DELETE_CLAIM));
    *data_1 = (struct claim){ 0 };
    ck_assert(takes(REPLACEMENT_CREATE_CLAIM));
}
END_TEST

START_TEST(a_pod_is_released_if_the_values_change_back)
{
    db[1].refitting = true;
    storage.wanted[CLAIM_DATA].size_bytes = 1000;
    ck_assert(takes(REPLACEMENT_RELEASE_POD));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("refit_limits");
    TCase *tests = tcase_create("refit_limits");
    tcase_add_checked_fixture(tests, setup, NULL);
    tcase_add_loop_test(tests, nothing_begins_during_another_change, 0, 9);
    tcase_add_test(tests, asynchronous_mode_is_no_obstacle_but_a_scale_in_is);
    tcase_add_test(tests, a_smaller_claim_needs_evidence_that_the_data_fits);
    tcase_add_test(tests, a_claim_without_a_pod_gets_time_for_one);
    tcase_add_test(tests, a_pod_is_released_if_the_values_change_back);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
