#include "controller/core/diagnosis.h"

#include <check.h>
#include <string.h>

#include "tests/unit/controller/core/claims_fixture.h"
#include "tests/unit/support/suite.h"

static struct diagnosis diagnosis;
static struct diagnosis_input input;

static void setup(void)
{
    install_on_claims();
    memset(&diagnosis, 0, sizeof(diagnosis));
    input = (struct diagnosis_input){ .view = &view, .pods_known = true, .routed = true };
}

static size_t problems_after(int64_t ms)
{
    diagnosis_update(&diagnosis, &input);
    view.now.ms += ms;
    diagnosis_update(&diagnosis, &input);
    return diagnosis.n;
}

static void expect(enum problem_kind kind, const char *command)
{
    ck_assert_uint_eq(problems_after(kind == PROBLEM_CLAIM_DELETED ? 0 : ABSENCE_PATIENCE_MS), 1);
    ck_assert_int_eq(diagnosis.problems[0].kind, kind);
    ck_assert_ptr_null(strstr(diagnosis.problems[0].remedy, "delete pod"));
    ck_assert_msg(strstr(diagnosis.problems[0].remedy, command) != NULL ||
                      strstr(diagnosis.problems[0].step, command) != NULL,
                  "%s", diagnosis.problems[0].remedy);
}

START_TEST(a_restart_a_clone_and_a_stopped_cluster_are_no_problem)
{
    ck_assert_uint_eq(problems_after(3600000), 0);
    recreate_standby_pod();
    db[1].has_running_container = false;
    db[1].node[0] = '\0';
    ck_assert_uint_eq(problems_after(ABSENCE_PATIENCE_MS - 1), 0);
    db[1].node[0] = 'n';
    ck_assert_uint_eq(problems_after(ABSENCE_PATIENCE_MS - 1), 0);
    db[1].has_running_container = true;
    ck_assert_uint_eq(problems_after(3600000), 0);
    pods.n = 0;
    view.replicas = 0;
    view.chart_replicas = 2;
    ck_assert_uint_eq(problems_after(3600000), 0);
}
END_TEST

START_TEST(deleted_claims_are_rescued_one_safe_step_at_a_time)
{
    data_0->deleting = data_1->deleting = true;
    expect(PROBLEM_CLAIM_DELETED, "delete pod db-1");
    ck_assert_int_eq(diagnosis.deleted_claims, 2);
    data_1->deleting = db[1].ready = false;
    expect(PROBLEM_CLAIM_DELETED, "patch pv");
    db[1].ready = true;
    expect(PROBLEM_CLAIM_DELETED, "--candidate db-1");
    set_roles(1, 0);
    expect(PROBLEM_CLAIM_DELETED, "delete pod db-0");
    db[0].node_unreachable = true;
    ck_assert_uint_eq(problems_after(0), 0);
    SET_TEXT(storage.shared_deleting, "db-backup");
    expect(PROBLEM_CLAIM_DELETED, "existingClaim");
}
END_TEST

START_TEST(a_rollout_keeps_a_pod_whose_deleted_claim_is_needed)
{
    SET_TEXT(db[1].revision, "old");
    data_1->deleting = true;
    ck_assert_int_eq(action(), ROLLOUT_DELETE);
    SET_TEXT(storage.shared_deleting, "db-backup");
    ck_assert_int_eq(action(), ROLLOUT_WAIT);
    storage.shared_deleting[0] = cluster.leader[0] = '\0';
    ck_assert_int_eq(after(3600000).step.action, ROLLOUT_WAIT);
    data_1->deleting = false;
    ck_assert_int_eq(action(), ROLLOUT_DELETE);
}
END_TEST

static const struct {
    const char *pending, *container, *reason;
    bool exited;
    const char *command;
} pod_faults[] = {
    { "1 node(s) were unschedulable. preemption: no", "", "", false, "uncordon" },
    { "3 Insufficient cpu", "", "", false, "resources.requests" },
    { "persistentvolumeclaim \"extra\" not found", "", "", false, "extraVolumes" },
    { "1 Insufficient cpu, 3 node(s) had volume node affinity conflict", "", "", false,
      "replace db-1" },
    { "3 node(s) had untolerated taint", "", "", false, "tolerations" },
    { "didn't match pod anti-affinity rules", "", "", false, "antiAffinity=preferred" },
    { "", "prepare", "ImagePullBackOff", false, "sidecar.image" },
    { "", "prepare", "ErrImageNeverPull", false, "global.imageRegistry" },
    { "", "etcd", "OOMKilled", true, "etcd.resources.limits.memory" },
    { "", "extra", "Error", true, "logs db-1 -c extra" },
    { "", "postgres", "CreateContainerConfigError", false, "rollback" },
    { "", "", "", false, "describe pod db-1" },
};

START_TEST(each_fault_of_a_pod_has_its_remedy)
{
    db[1].ready = db[1].has_running_container = false;
    SET_TEXT(db[1].pending, pod_faults[_i].pending);
    SET_TEXT(db[1].fault.container, pod_faults[_i].container);
    SET_TEXT(db[1].fault.reason, pod_faults[_i].reason);
    db[1].fault.exited = pod_faults[_i].exited;
    expect(PROBLEM_MEMBER_MISSING, pod_faults[_i].command);
}
END_TEST

START_TEST(a_pod_that_is_cut_off_or_stuck_is_explained)
{
    db[1].ready = false;
    cluster.n_members = 1;
    expect(PROBLEM_MEMBER_MISSING, "logs db-1");
    db[1].node_unreachable = true;
    expect(PROBLEM_MEMBER_MISSING, "delete node node-2");
    db[1].deleting = db[1].ended = true;
    SET_TEXT(db[1].foreign_finalizer, "example.org/keep");
    expect(PROBLEM_MEMBER_MISSING, "example.org/keep");
}
END_TEST

START_TEST(claims_and_the_statefulset_are_explained)
{
    recreate_standby_pod();
    data_1->capacity_bytes = 300;
    expect(PROBLEM_MEMBER_MISSING, "replace db-1");
    unbind_standby();
    expect(PROBLEM_MEMBER_MISSING, "storage.data.storageClass");
    ck_assert_str_eq(diagnosis.problems[0].object_uids[CLAIM_DATA], "u");
    SET_TEXT(db[1].pending, "Insufficient memory");
    expect(PROBLEM_MEMBER_MISSING, "resources.requests");
    data_1->deleting = true;
    expect(PROBLEM_MEMBER_MISSING, "describe pvc");
    *data_1 = (struct claim){ 0 };
    expect(PROBLEM_MEMBER_MISSING, "annotate statefulset db");
    remove_pod(&db[1]);
    expect(PROBLEM_MEMBER_MISSING, "annotate statefulset db");
    view.replicas = 1;
    view.chart_replicas = 2;
    expect(PROBLEM_MEMBER_MISSING, "--replicas=2");
}
END_TEST

START_TEST(a_missing_witness_is_explained_unless_it_waits_at_its_gate)
{
    witness->gated = true;
    ck_assert_uint_eq(problems_after(3600000), 0);
    SET_TEXT(view.witness_failure, "exceeded quota");
    expect(PROBLEM_MEMBER_MISSING, "annotate deployment db-witness");
    view.witness_stopped = true;
    expect(PROBLEM_MEMBER_MISSING, "--replicas=1");
    view.witness_paused = true;
    expect(PROBLEM_MEMBER_MISSING, "rollout resume");
    view.witness_exists = false;
    expect(PROBLEM_MEMBER_MISSING, "helm upgrade");
}
END_TEST

START_TEST(wrong_routing_and_a_failing_watch_are_reported)
{
    input.routed = false;
    ck_assert_uint_eq(problems_after(DIAGNOSIS_ROUTING_MS - 1), 0);
    expect(PROBLEM_ROUTING, "logs");
    cluster.leader[0] = '\0';
    input.watch_failure = "pods: 403";
    expect(PROBLEM_WATCH, "helm upgrade");
}
END_TEST

START_TEST(a_single_instance_needs_no_witness_and_keeps_its_pod_on_a_deleted_claim)
{
    shrink_to_single_instance();
    ck_assert_uint_eq(problems_after(3600000), 0);
    data_0->deleting = true;
    expect(PROBLEM_CLAIM_DELETED, "patch pv");
    ck_assert_ptr_null(strstr(diagnosis.problems[0].remedy, "rolling restart"));
    view.revision[0] = 'n';
    ck_assert_int_eq(action(), ROLLOUT_WAIT);
}
END_TEST

START_TEST(a_zone_that_confirms_commits_by_itself_is_reported)
{
    install(3);
    view.storage = &storage;
    db[0].zone[0] = db[2].zone[0] = 'a';
    db[1].zone[0] = 'b';
    ck_assert_uint_eq(problems_after(0), 0);
    set_roles(0, 2);
    expect(PROBLEM_COPIES_IN_ONE_ZONE, "synchronous_node_count to 2");
    names_add(&cluster.sync.standbys, "db-1");
    ck_assert_uint_eq(problems_after(0), 0);
    cluster.sync.quorum = 1;
    expect(PROBLEM_COPIES_IN_ONE_ZONE, "synchronous_node_count to 2");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("diagnosis");
    TCase *tcase = tcase_create("diagnosis");
    tcase_add_checked_fixture(tcase, setup, NULL);
    tcase_add_test(tcase, a_restart_a_clone_and_a_stopped_cluster_are_no_problem);
    tcase_add_test(tcase, deleted_claims_are_rescued_one_safe_step_at_a_time);
    tcase_add_test(tcase, a_rollout_keeps_a_pod_whose_deleted_claim_is_needed);
    tcase_add_loop_test(tcase, each_fault_of_a_pod_has_its_remedy, 0,
                        sizeof(pod_faults) / sizeof(pod_faults[0]));
    tcase_add_test(tcase, a_pod_that_is_cut_off_or_stuck_is_explained);
    tcase_add_test(tcase, claims_and_the_statefulset_are_explained);
    tcase_add_test(tcase, a_missing_witness_is_explained_unless_it_waits_at_its_gate);
    tcase_add_test(tcase, wrong_routing_and_a_failing_watch_are_reported);
    tcase_add_test(tcase, a_single_instance_needs_no_witness_and_keeps_its_pod_on_a_deleted_claim);
    tcase_add_test(tcase, a_zone_that_confirms_commits_by_itself_is_reported);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
