/* Each cause of a missing member or a deleted claim gets its own command. */
#include <string.h>

#include "controller/core/changes.h"
#include "controller/core/diagnosis.h"
#include "tests/unit/controller/core/claims_fixture.h"
#include "tests/unit/support/suite.h"

static struct problem problem;
static struct diagnosis diagnosis;

static void setup(void)
{
    install_on_claims();
    memset(&diagnosis, 0, sizeof(diagnosis));
}

static bool advises(const char *words)
{
    memset(&problem, 0, sizeof(problem));
    return absence_explain_data_member(&view, 1, &problem) && strstr(problem.remedy, words) != NULL;
}

static bool advises_for_witness(const char *words)
{
    memset(&problem, 0, sizeof(problem));
    return absence_explain_witness(&view, &problem) && strstr(problem.remedy, words) != NULL;
}

static const struct problem *diagnose(void)
{
    diagnosis_update(&diagnosis, &(struct diagnosis_input){ .view = &view, .routed = true });
    ck_assert_uint_eq(diagnosis.n, 1);
    return diagnosis.problems;
}

START_TEST(a_node_is_blamed_only_for_a_pod_that_may_still_run)
{
    terminate(&db[1]);
    ck_assert(!advises(""));
    db[1].overdue_ms = 1;
    ck_assert(advises("delete node"));
    db[1].ended = true;
    db[1].grace_ms = 0;
    ck_assert(!advises(""));
    db[1].node[0] = '\0';
    ck_assert(!advises(""));
}
END_TEST

START_TEST(a_held_pod_is_no_lost_node)
{
    struct changes changes = { 0 };
    terminate(&db[1]);
    db[1].overdue_ms = 3600000;
    db[1].ended = true;
    db[1].replacing = _i == 0;
    db[1].refitting = _i == 1;
    SET_TEXT(db[1].foreign_finalizer, _i == 2 ? "other" : "");
    add_running_pod("db-controller", COMPONENT_CONTROLLER);
    ck_assert(changes_detect(&changes, &(struct changes_view){ view.now, &cluster, &pods }).n ==
              (_i == 3));
}
END_TEST

START_TEST(a_claim_that_delays_a_replacement_is_named)
{
    db[1].replacing = _i;
    db[1].refitting = !_i;
    data_1->deleting = true;
    data_1->protected = false;
    ck_assert(!advises(""));
    db[1].ended = true;
    ck_assert(advises("Finalizers"));
    storage.known = false;
    ck_assert(!advises(""));
}
END_TEST

START_TEST(every_unbound_claim_is_named)
{
    data_1->capacity_bytes = storage.members[1].claims[CLAIM_ETCD].capacity_bytes = 0;
    ck_assert(!advises(""));
    unbind_standby();
    ck_assert(advises("storage.data.storageClass") && advises("storage.etcd.storageClass"));
}
END_TEST

START_TEST(the_scheduler_s_text_selects_the_remedy)
{
    static const char *const cases[][2] = {
        { "Insufficient cpu. no new claims to deallocate", "etcd.resources.requests.cpu" },
        { "didn't match node selector", "nodeSelector" },
        { "topology spread constraints", "spreadRequired" },
        { "persistentvolumeclaim \"c\" bound to non-existent persistentvolume", "replace" }
    };
    SET_TEXT(witness->pending, cases[_i][0]);
    ck_assert(advises_for_witness(cases[_i][1]));
}
END_TEST

START_TEST(a_container_s_fault_names_its_values)
{
    db[1].fault = (struct container_fault){ "sidecar", "ErrImagePull", "denied" };
    ck_assert(advises("sidecar.image") && strstr(problem.message, ": denied"));
}
END_TEST

START_TEST(a_running_pod_gets_time_to_join_etcd)
{
    ck_assert(!advises_for_witness(""));
    view.voters.voting.n = 2;
    ck_assert(advises_for_witness("DNS"));
    witness->started_ms = view.wall.ms;
    ck_assert(!advises_for_witness(""));
    cluster = (struct cluster_view){ .known = false };
    ck_assert(!advises(""));
    remove_pod(witness);
    ck_assert(!advises_for_witness(""));
}
END_TEST

START_TEST(no_pod_is_given_up_while_another_member_is_in_doubt)
{
    data_1->deleting = true;
    ck_assert(strstr(diagnose()->step, "delete pod db-1"));
    db[0].deleting = _i == 0;
    db[0].ready = _i != 1;
    cluster.paused = _i == 2;
    witness->ready = _i != 3;
    witness->deleting = _i == 4;
    if (_i == 5)
        remove_pod(witness);
    if (_i == 6)
        remove_pod(db);
    if (_i == 7)
        cluster.leader[0] = '\0';
    ck_assert(!strstr(diagnose()->step, "Now run"));
}
END_TEST

START_TEST(a_primary_needs_a_successor_but_no_witness_with_external_etcd)
{
    data_0->deleting = true;
    view.witness_exists = false;
    ck_assert(strstr(diagnose()->step, "switchover"));
    cluster.sync.standbys.n = 0;
    ck_assert(!strstr(diagnose()->step, "Now run"));
}
END_TEST

START_TEST(a_standby_is_rescued_first)
{
    data_0->deleting = data_1->deleting = true;
    set_roles(1, 0);
    ck_assert(strstr(diagnose()->step, "delete pod db-0"));
    set_roles(0, 1);
    db[1].ready = false;
    ck_assert(strstr(diagnose()->step, "delete pod db-1"));
}
END_TEST

START_TEST(strict_mode_needs_a_third_member_for_the_rescue)
{
    data_1->deleting = cluster.strict = true;
    ck_assert(strstr(diagnose()->remedy, "replicas=3"));
    view.replicas = 3;
    ck_assert(!strstr(diagnose()->remedy, "replicas=3"));
}
END_TEST

START_TEST(a_shortened_text_is_marked)
{
    problem_write(problem.step, "%0*d", PROBLEM_TEXT, 0);
    ck_assert_str_eq(problem.step + PROBLEM_TEXT - 4, "...");
}
END_TEST

START_TEST(only_voters_in_one_known_zone_are_reported)
{
    static const char *const zones[][3] = { { "a", "a", "c" }, { "a", "b", "a" }, { "a", "b", "b" },
                                            { "a", "a", "a" }, { "a", "b", "c" }, { "a", "", "" } };
    SET_TEXT(db[0].zone, zones[_i][0]);
    SET_TEXT(db[1].zone, zones[_i][1]);
    SET_TEXT(witness->zone, zones[_i][2]);
    diagnosis_update(&diagnosis, &(struct diagnosis_input){ .view = &view, .routed = true });
    ck_assert_uint_eq(diagnosis.n, _i == 0 || _i == 3 ? 2 : _i < 4); /* 2: both copies, too */
    ck_assert(_i >= 4 || diagnosis.problems[0].kind == PROBLEM_SHARED_ZONE);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("remedies");
    TCase *tests = tcase_create("remedies");
    tcase_add_checked_fixture(tests, setup, NULL);
    tcase_add_test(tests, a_node_is_blamed_only_for_a_pod_that_may_still_run);
    tcase_add_loop_test(tests, a_held_pod_is_no_lost_node, 0, 4);
    tcase_add_loop_test(tests, a_claim_that_delays_a_replacement_is_named, 0, 2);
    tcase_add_test(tests, every_unbound_claim_is_named);
    tcase_add_loop_test(tests, the_scheduler_s_text_selects_the_remedy, 0, 4);
    tcase_add_test(tests, a_container_s_fault_names_its_values);
    tcase_add_test(tests, a_running_pod_gets_time_to_join_etcd);
    tcase_add_loop_test(tests, no_pod_is_given_up_while_another_member_is_in_doubt, 0, 8);
    tcase_add_test(tests, a_primary_needs_a_successor_but_no_witness_with_external_etcd);
    tcase_add_test(tests, a_standby_is_rescued_first);
    tcase_add_test(tests, strict_mode_needs_a_third_member_for_the_rescue);
    tcase_add_test(tests, a_shortened_text_is_marked);
    tcase_add_loop_test(tests, only_voters_in_one_known_zone_are_reported, 0, 6);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
