#include "controller/core/rollout.h"

#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/text.h"
#include "controller/core/recovery.h"
#include "tests/unit/support/suite.h"

static struct cluster_view cluster;
static struct pods pods;
static struct rollout_view view;

static struct pod *add_pod(const char *name, enum component component, const char *revision)
{
    struct pod *pod = &pods.pod[pods.n++];
    *pod = (struct pod){
        .component = component, .ready = true, .was_ready = true, .has_running_container = true
    };
    (void)text_copy(pod->name, sizeof(pod->name), name);
    (void)text_copy(pod->revision, sizeof(pod->revision), revision);
    (void)snprintf(pod->node, sizeof(pod->node), "node-of-%.40s", name);
    return pod;
}

static void add_member(const char *name, enum member_role role)
{
    struct member *member = &cluster.members[cluster.n_members++];
    *member = (struct member){ .role = role, .state = MEMBER_RUNNING, .tags = tags_default() };
    member->streaming = role == MEMBER_ROLE_REPLICA;
    (void)text_copy(member->name, sizeof(member->name), name);
}

/* The etcd members that are seen to vote, such as "0w". */
static void voting(const char *members)
{
    view.voters = (struct voters_view){ .known = true };
    for (; *members != '\0'; members++)
        names_add(&view.voters.voting, *members == 'w'   ? "db-witness"
                                       : *members == '0' ? "db-0"
                                                         : "db-1");
}

/* db-0 leads, db-1 is its sync standby; the templates are new, the pods are not. */
static void setup(void)
{
    cluster = (struct cluster_view){ .known = true, .leader = "db-0" };
    cluster.sync = (struct sync_state){ .exists = true, .leader = "db-0" };
    names_add(&cluster.sync.standbys, "db-1");
    pods = (struct pods){ 0 };
    (void)add_pod("db-0", COMPONENT_DATA, "old");
    (void)add_pod("db-1", COMPONENT_DATA, "old");
    (void)add_pod("db-witness-x", COMPONENT_WITNESS, "w");
    add_member("db-0", MEMBER_ROLE_PRIMARY);
    add_member("db-1", MEMBER_ROLE_REPLICA);
    view = (struct rollout_view){
        .now = { 100000 },
        .cluster = &cluster,
        .pods = &pods,
        .set = "db",
        .set_known = true,
        .replicas = 2,
        .revision = "new",
        .chart_revision = "2",
        .witness_known = true,
        .witness_exists = true,
        .healthy_since = { 90000 },
        .settings_current = true,
    };
    voting("01w");
}

static const char *decided(void)
{
    static char text[400];
    static const char *const moves[] = { "done", "wait", "delete", "switchover", "restart" };
    struct rollout_decision decision = rollout_decide(&view);
    (void)snprintf(text, sizeof(text), "%s %s", moves[decision.action],
                   decision.pod != NULL ? decision.pod->name : decision.reason);
    return text;
}

/* Standby first, then a switchover, then the old primary. */
START_TEST(the_order)
{
    ck_assert_str_eq(decided(), "delete db-1");
    (void)text_copy(pods.pod[1].revision, LIMIT_LABEL, "new");
    ck_assert_str_eq(decided(), "switchover db-1");
    (void)text_copy(cluster.leader, LIMIT_NAME, "db-1");
    cluster.members[0].role = MEMBER_ROLE_REPLICA;
    cluster.members[1].role = MEMBER_ROLE_PRIMARY;
    ck_assert_str_eq(decided(), "delete db-0");
    (void)text_copy(pods.pod[0].revision, LIMIT_LABEL, "new");
    ck_assert_str_eq(decided(), "done all pods are up to date");
    cluster.sync.standbys.n = 0;
    ck_assert_str_eq(decided(), "wait no standby is synchronous yet");
    cluster.members[0].tags.nosync = true;
    ck_assert_str_eq(decided(), "done all pods are up to date");
    pods.pod[0].ready = false;
    ck_assert_str_eq(decided(), "wait not every pod is ready");
}
END_TEST

static void all_new(void)
{
    for (size_t i = 0; i < pods.n; i++)
        (void)text_copy(pods.pod[i].revision, LIMIT_LABEL, "new");
}

/* A parameter that waits for a restart: standbys first, the highest first; the primary in place; no pod
 * is deleted; what a standby keeps from its primary comes after that. */
START_TEST(restarts)
{
    (void)add_pod("db-2", COMPONENT_DATA, "new");
    add_member("db-2", MEMBER_ROLE_REPLICA);
    view.replicas = 3;
    names_add(&view.pending_restarts, "db-0");
    names_add(&view.pending_restarts, "db-1");
    names_add(&view.pending_restarts, "db-2");
    ck_assert_str_eq(decided(), "delete db-1"); /* a pod that is made anew has it all */
    all_new();
    ck_assert_str_eq(decided(), "restart db-2");
    (void)text_copy(view.restarted, LIMIT_NAME, "db-2");
    view.restarted_at = (struct mono){ 40001 };
    ck_assert_str_eq(decided(), "wait a member is being restarted");
    view.restarted_at = (struct mono){ 40000 };
    ck_assert_str_eq(decided(), "restart db-2");
    view.restarted_at = (struct mono){ 99000 };
    names_remove(&view.pending_restarts, "db-2");
    ck_assert_str_eq(decided(), "restart db-1");
    names_remove(&view.pending_restarts, "db-1");
    ck_assert_str_eq(decided(), "restart db-0");
    names_remove(&view.pending_restarts, "db-0");
    ck_assert_str_eq(decided(), "done all pods are up to date");
    names_add(&view.pending_restarts, "db-1"); /* it had kept what the primary had */
    ck_assert_str_eq(decided(), "restart db-1");
    names_add(&view.pending_restarts, "gone");
    names_remove(&view.pending_restarts, "db-1");
    ck_assert_str_eq(decided(), "done all pods are up to date");
}
END_TEST

START_TEST(what_holds_a_restart_up)
{
    all_new();
    names_add(&view.pending_restarts, "db-0");
    view.settings_current = false;
    ck_assert_str_eq(decided(), "wait the chart's settings have not been applied yet");
    view.settings_current = true;
    cluster.members[1].streaming = false;
    ck_assert_str_eq(decided(), "wait a restart is pending, but not every standby is streaming");
    cluster.members[1].streaming = true;
    names_remove(&cluster.sync.standbys, "db-1");
    ck_assert_str_eq(decided(), "wait a restart is pending, but not every standby is streaming");
    names_add(&cluster.sync.standbys, "db-1");
    cluster.paused = true;
    ck_assert_str_eq(decided(), "wait a restart is pending, but the cluster is paused");
    cluster.paused = false;
    cluster.members[0].role = MEMBER_ROLE_REPLICA;
    ck_assert_str_eq(decided(), "wait there is no primary");
    cluster.members[0].role = MEMBER_ROLE_PRIMARY;
    pods.pod[2].ready = false; /* the witness has no part in it */
    ck_assert_str_eq(decided(), "restart db-0");
}
END_TEST

START_TEST(three_data_pods_highest_first)
{
    (void)add_pod("db-2", COMPONENT_DATA, "old");
    add_member("db-2", MEMBER_ROLE_REPLICA);
    view.replicas = 3;
    cluster.sync_count = 2;
    ck_assert_str_eq(decided(), "wait too few standbys are synchronous");
    cluster.members[2].tags.nosync = true;
    ck_assert_str_eq(decided(), "delete db-2");
    cluster.members[2].tags.nosync = false;
    cluster.sync_count = 1;
    ck_assert_str_eq(decided(), "delete db-2");
    (void)text_copy(pods.pod[3].revision, LIMIT_LABEL, "new");
    ck_assert_str_eq(decided(), "delete db-1");
    (void)text_copy(pods.pod[1].revision, LIMIT_LABEL, "new");
    ck_assert_str_eq(decided(), "switchover db-1"); /* db-2 is not synchronous */
}
END_TEST

/* Nothing is deleted before everything is well. */
START_TEST(what_holds_it_up)
{
    view.witness_replacing = true;
    ck_assert_str_eq(decided(), "wait the witness is being replaced");
    setup();
    view.witness_known = false;
    ck_assert_str_eq(decided(), "wait the witness Deployment has not been read yet");
    setup();
    view.healthy_since = (struct mono){ 90001 };
    ck_assert_str_eq(decided(), "wait waiting until all pods have been ready for 10 s");
    view.healthy_since = (struct mono){ 0 };
    ck_assert_str_eq(decided(), "wait waiting until all pods have been ready for 10 s");
    setup();
    pods.pod[2].ready = false;
    ck_assert_str_eq(decided(), "wait not every pod is ready");
    setup();
    pods.n = 1;
    ck_assert_str_eq(decided(), "wait not every pod is ready");
    setup();
    cluster.sync.standbys.n = 0;
    ck_assert_str_eq(decided(), "wait too few standbys are synchronous");
    setup();
    cluster.paused = true;
    ck_assert_str_eq(decided(), "wait the cluster is paused");
    setup();
    pods.pod[1].cordoned = true; /* it would find no node */
    ck_assert_str_eq(decided(), "wait the next standby's node is cordoned");
    pods.pod[1].ready = false;
    ck_assert_str_eq(decided(), "delete db-1");
    setup();
    cluster.leader[0] = '\0';
    ck_assert_str_eq(decided(), "wait there is no primary");
    setup();
    cluster.known = false;
    ck_assert_str_eq(decided(), "wait etcd or the StatefulSet has not been read yet");
    setup();
    pods.pod[1].deleting = true; /* the one that is on its way */
    ck_assert_str_eq(decided(), "wait not every pod is ready");
    setup();
    (void)text_copy(pods.pod[1].revision, LIMIT_LABEL, "new");
    cluster.members[1].streaming = false;
    ck_assert_str_eq(decided(), "wait no standby can take over");
}
END_TEST

/* A pod that the old template broke is not waited for: it is the first to go, and no standby is needed
 * for that. */
START_TEST(a_broken_pod_is_mended)
{
    pods.pod[1].ready = false;
    cluster.sync.standbys.n = 0;
    ck_assert_str_eq(decided(), "delete db-1");
    pods.pod[0].ready = false;
    ck_assert_str_eq(decided(), "wait not every pod is ready");
}
END_TEST

/* It waits for a node, or for its image: the witness, which stays until two others vote, waits for it. */
START_TEST(a_pod_that_never_ran)
{
    pods.pod[1].ready = pods.pod[1].has_running_container = false;
    view.witness_replacing = true;
    view.healthy_since = (struct mono){ 0 };
    voting("0w");
    ck_assert_str_eq(decided(), "delete db-1");
    cluster.paused = true;
    ck_assert_str_eq(decided(), "wait the cluster is paused");
    cluster.paused = false;
    pods.pod[1].has_running_container = true;
    ck_assert_str_eq(decided(), "wait the witness is being replaced");
    pods.pod[2].deleting = true; /* it stays for db-1, whose etcd was never started */
    ck_assert(rollout_witness_is_waiting(&view));
    view.witness_waiting_since = (struct mono){ 90001 };
    ck_assert_str_eq(decided(), "wait the witness is being replaced");
    view.witness_waiting_since = (struct mono){ 90000 };
    ck_assert_str_eq(decided(), "delete db-1");
    pods.pod[1].ready = true;
    ck_assert_str_eq(decided(), "wait the witness is being replaced");
}
END_TEST

/* Two votes of three are needed: of broken voters one may go, of the others any number. */
START_TEST(several_broken_pods)
{
    (void)add_pod("db-2", COMPONENT_DATA, "old");
    (void)add_pod("db-3", COMPONENT_DATA, "old");
    view.replicas = 4;
    pods.pod[1].ready = pods.pod[3].ready = pods.pod[4].ready = false;
    ck_assert_str_eq(decided(), "delete db-1");
    (void)text_copy(cluster.leader, LIMIT_NAME, "db-2");
    cluster.members[1] = cluster.members[0];
    (void)text_copy(cluster.members[1].name, LIMIT_NAME, "db-2");
    pods.pod[3].ready = true;
    ck_assert_str_eq(decided(), "delete db-1");
    pods.pod[0].ready = false;
    ck_assert_str_eq(decided(), "delete db-0");
    voting("0w");
    ck_assert_str_eq(decided(), "wait not every pod is ready");
    view.witness_exists = false; /* with external etcd nobody votes */
    ck_assert_str_eq(decided(), "delete db-0");
}
END_TEST

/* ---- the first installation ------------------------------------------------------------------- */

/* Nothing has ever run; `since` for 30 s. */
static void barren(void)
{
    cluster = (struct cluster_view){ 0 };
    for (size_t i = 0; i < pods.n; i++)
        pods.pod[i].ready = pods.pod[i].was_ready = false;
    view.never_ready_since = (struct mono){ 70000 };
}

static const char *begun_anew(void)
{
    const struct pod *pod =
        rollout_was_never_ready(&view) ? rollout_next_pod_to_recreate(&view) : NULL;
    return pod != NULL ? pod->name : "none";
}

START_TEST(a_mistake_in_the_first_installation)
{
    barren();
    ck_assert_str_eq(begun_anew(), "db-0");
    (void)text_copy(pods.pod[0].revision, LIMIT_LABEL, "new");
    ck_assert_str_eq(begun_anew(), "db-1");
    (void)text_copy(pods.pod[1].revision, LIMIT_LABEL, "new");
    ck_assert_str_eq(begun_anew(), "none");
    barren();
    (void)text_copy(pods.pod[1].revision, LIMIT_LABEL, "old");
    view.never_ready_since = (struct mono){ 70001 };
    ck_assert_str_eq(begun_anew(), "none");
    view.never_ready_since = (struct mono){ 0 };
    ck_assert_str_eq(begun_anew(), "none");
    barren();
    view.set_known = false;
    ck_assert_str_eq(begun_anew(), "none");
}
END_TEST

/* Without etcd a primary may live on by failsafe: it is not ready then, but it was, or has its label. */
START_TEST(what_has_lived_is_left_alone)
{
    barren();
    pods.pod[0].was_ready = true;
    ck_assert_str_eq(begun_anew(), "none");
    barren();
    (void)text_copy(pods.pod[0].label, LIMIT_LABEL, "primary");
    ck_assert_str_eq(begun_anew(), "none");
    pods.pod[0].label[0] = '\0';
    pods.pod[0].maybe_primary = true;
    ck_assert_str_eq(begun_anew(), "none");
    pods.pod[0].maybe_primary = false;
    pods.pod[1].deleting = true; /* one at a time */
    ck_assert_str_eq(begun_anew(), "none");
    pods.pod[1].deleting = false;
    (void)text_copy(cluster.leader, LIMIT_NAME, "db-0");
    ck_assert_str_eq(begun_anew(), "none");
    barren();
    cluster.paused = true;
    ck_assert_str_eq(begun_anew(), "none");
    barren();
    ck_assert_str_eq(begun_anew(), "db-0");
    pods.n = 0;
    ck_assert_str_eq(begun_anew(), "none");
}
END_TEST

START_TEST(a_fallback_stops_the_rollout)
{
    names_add(&view.failed, "db-1");
    ck_assert_str_eq(decided(), "delete db-1"); /* the new revision may be the fix */
    (void)text_copy(pods.pod[1].revision, LIMIT_LABEL, "new");
    ck_assert_int_eq(rollout_decide(&view).action, ROLLOUT_WAIT);
    all_new();
    ck_assert_int_eq(rollout_decide(&view).action, ROLLOUT_WAIT);
    names_add(&view.pending_restarts, "db-0");
    ck_assert_int_eq(rollout_decide(&view).action, ROLLOUT_WAIT);
    view.failed.n = 0;
    names_add(&view.unchecked, "db-1");
    ck_assert_int_eq(rollout_decide(&view).action, ROLLOUT_WAIT);
    view.unchecked.n = 0;
    ck_assert_str_eq(decided(), "restart db-0");
}
END_TEST

/* ---- recovery --------------------------------------------------------------------------------- */

static const char *replaced(void)
{
    view.stuck_since = (struct mono){ recovery_is_stuck(&view) ? 70000 : 0 };
    const struct pod *pod = recovery_next_pod_to_replace(&view);
    return pod != NULL ? pod->name : "none";
}

START_TEST(rollback_without_a_primary)
{
    cluster.configured = true;
    ck_assert_str_eq(replaced(), "none");
    cluster.members[0].state = MEMBER_STARTING; /* crash recovery */
    ck_assert_str_eq(replaced(), "none");
    names_add(&view.failed, "db-0");
    ck_assert_str_eq(replaced(), "db-0");
    cluster.leader[0] = '\0';
    pods.pod[1].was_ready = false;
    ck_assert_str_eq(replaced(), "db-1");
    (void)text_copy(pods.pod[1].revision, LIMIT_LABEL, "new");
    cluster.members[1].state = MEMBER_STOPPED; /* the new revision may be the broken one */
    ck_assert_str_eq(replaced(), "none");
    cluster.members[1].state = MEMBER_RUNNING;
    bool *const blockers[] = { &cluster.paused, &pods.pod[0].cordoned,
                               &pods.pod[0].node_unreachable, &pods.pod[0].deleting };
    for (size_t i = 0; i < sizeof(blockers) / sizeof(blockers[0]); i++) {
        *blockers[i] = true;
        ck_assert_str_eq(replaced(), "none");
        *blockers[i] = false;
        ck_assert_str_eq(replaced(), "db-0");
    }
    view.set_known = false;
    ck_assert_str_eq(replaced(), "none");
}
END_TEST

START_TEST(rollback_without_etcd)
{
    cluster.known = false;
    voting("");
    (void)text_copy(pods.pod[0].revision, LIMIT_LABEL, "new");
    pods.pod[1].ready = pods.pod[1].was_ready = false;
    ck_assert_str_eq(replaced(), "none"); /* only the controller is cut off */
    pods.pod[0].ready = false;
    ck_assert_str_eq(replaced(), "db-1");
    (void)text_copy(pods.pod[0].label, LIMIT_LABEL, "primary");
    ck_assert_str_eq(replaced(), "db-1"); /* it has never voted, even if failsafe mode needs it */
}
END_TEST

/* db-0 is the primary, and may be running in failsafe mode. */
static void lose_etcd(void)
{
    cluster.known = pods.pod[0].ready = pods.pod[1].ready = pods.pod[2].ready = false;
    voting("");
    view.primary_label = "primary";
    (void)text_copy(pods.pod[0].label, LIMIT_LABEL, "primary");
    (void)text_copy(pods.pod[1].label, LIMIT_LABEL, "replica");
}

START_TEST(rollback_repairs_etcd_in_failsafe_mode)
{
    lose_etcd();
    view.witness_outdated = true;
    ck_assert_str_eq(replaced(), "db-1");
    (void)text_copy(pods.pod[1].revision, LIMIT_LABEL, "new");
    pods.pod[1].was_ready = false;
    ck_assert_str_eq(replaced(), "db-0");
    pods.pod[2].node_unreachable = true;
    ck_assert_str_eq(replaced(), "none");
    pods.pod[2].node_unreachable = false;
    (void)text_copy(pods.pod[1].fault.container, LIMIT_LABEL,
                    "etcd"); /* this revision is no better */
    ck_assert_str_eq(replaced(), "none");
}
END_TEST

START_TEST(outage_during_a_rollout_keeps_a_failsafe_primary)
{
    lose_etcd();
    (void)text_copy(pods.pod[1].revision, LIMIT_LABEL, "new");
    ck_assert_str_eq(replaced(), "none");
    pods.pod[2].node_unreachable = true;
    ck_assert_str_eq(replaced(), "db-0");
    view.witness_exists = false; /* no pod can have broken an external etcd */
    ck_assert_str_eq(replaced(), "none");
    cluster.failsafe_off = true;
    ck_assert_str_eq(replaced(), "db-0");
}
END_TEST

START_TEST(corrected_bootstrap)
{
    ck_assert_str_eq(replaced(), "none"); /* both have been ready: etcd was rebuilt */
    pods.pod[1].ready = pods.pod[1].was_ready = false;
    ck_assert_str_eq(replaced(), "db-1");
    all_new();
    ck_assert_str_eq(replaced(), "none");
    view.settings_modified.ms = pods.pod[1].created_ms = 5000;
    ck_assert_str_eq(replaced(), "db-0");
    cluster.configured = true;
    ck_assert_str_eq(replaced(), "none");
}
END_TEST

START_TEST(settings_reach_any_member)
{
    (void)text_copy(cluster.leader, LIMIT_NAME, "db-1");
    ck_assert_str_eq(recovery_member_for_config_patch(&cluster, 0)->name, "db-1");
    ck_assert_str_eq(recovery_member_for_config_patch(&cluster, 1)->name, "db-0");
    cluster.leader[0] = '\0';
    ck_assert_str_eq(recovery_member_for_config_patch(&cluster, 0)->name, "db-0");
    cluster.n_members = 0;
    ck_assert_ptr_null(recovery_member_for_config_patch(&cluster, 0));
}
END_TEST

START_TEST(without_a_witness)
{
    view.witness_exists = false;
    pods.n = 2;
    ck_assert_str_eq(decided(), "delete db-1");
}
END_TEST

START_TEST(away_from_a_cordoned_node)
{
    (void)text_copy(pods.pod[1].revision, LIMIT_LABEL, "new");
    pods.pod[0].cordoned = true;
    ck_assert_ptr_eq(rollout_switchover_target(&view, true), &pods.pod[1]);
    pods.pod[1].cordoned = true; /* it would only have to move on */
    ck_assert_ptr_null(rollout_switchover_target(&view, true));
    ck_assert_ptr_eq(rollout_switchover_target(&view, false), &pods.pod[1]);
}
END_TEST

START_TEST(ordinals)
{
    ck_assert_int_eq(pod_ordinal("db", "db-0"), 0);
    ck_assert_int_eq(pod_ordinal("db", "db-12"), 12);
    ck_assert_int_eq(pod_ordinal("db", "db-witness-5f"), -1);
    ck_assert_int_eq(pod_ordinal("db", "db-1x"), -1);
    ck_assert_int_eq(pod_ordinal("db", "other-1"), -1);
    ck_assert_int_eq(pod_ordinal("db", "db"), -1);
}
END_TEST

START_TEST(an_unready_voter_stays_while_the_witness_terminates)
{
    static const char *const unsafe[] = { "01w", "01", "1w", "0", "w", "" };
    pods.pod[2].deleting = true;
    view.witness_replacing = true;
    view.witness_waiting_since = (struct mono){ 90000 };
    pods.pod[1].ready = false;
    for (size_t i = 0; i < sizeof(unsafe) / sizeof(unsafe[0]); i++) {
        voting(unsafe[i]);
        ck_assert_msg(rollout_decide(&view).action == ROLLOUT_WAIT, "voting: %s", unsafe[i]);
        ck_assert(!rollout_witness_is_waiting(&view));
    }
    voting("0w");
    view.voters.known = false;
    ck_assert_int_eq(rollout_decide(&view).action, ROLLOUT_WAIT);
    view.voters.known = pods.pod[0].deleting = true;
    ck_assert_int_eq(rollout_decide(&view).action, ROLLOUT_WAIT);
    pods.pod[0].deleting = false;
    ck_assert_str_eq(decided(), "delete db-1");
    cluster.n_members = 1; /* its etcd runs on without the sidecar */
    voting("01w");
    ck_assert_str_eq(decided(), "delete db-1");
    voting("01");
    ck_assert_int_eq(rollout_decide(&view).action, ROLLOUT_WAIT);
}
END_TEST

START_TEST(a_primary_that_lost_its_lease_keeps_its_vote)
{
    pods.pod[2].deleting = true;
    view.witness_replacing = true;
    view.witness_waiting_since = (struct mono){ 90000 };
    cluster.leader[0] = '\0';
    cluster.configured = true;
    pods.pod[0].ready = pods.pod[1].ready = false;
    voting(_i == 0 ? "01" : "01w");
    ck_assert_int_eq(rollout_decide(&view).action, ROLLOUT_WAIT);
    ck_assert_str_eq(replaced(), "none");
}
END_TEST

START_TEST(a_stale_pod_status_is_no_evidence)
{
    view.witness_replacing = true;
    pods.pod[1].ready = pods.pod[1].has_running_container = false;
    voting("01");
    ck_assert_int_eq(rollout_decide(&view).action, ROLLOUT_WAIT);
    view.voters = (struct voters_view){ .known = false };
    ck_assert_int_eq(rollout_decide(&view).action, ROLLOUT_WAIT);
    view.witness_exists = false;
    ck_assert_str_eq(decided(), "delete db-1");
}
END_TEST

START_TEST(recovery_takes_no_second_vote)
{
    cluster.leader[0] = '\0';
    cluster.configured = true;
    pods.pod[0].ready = pods.pod[1].ready = false;
    voting("0w");
    ck_assert_str_eq(replaced(), "db-1");
    voting("01");
    ck_assert_str_eq(replaced(), "none");
    view.now = mono_add(view.now, 5 * 60000); /* the quorum has not brought a primary */
    ck_assert_str_eq(replaced(), "db-0");
    setup();
    cluster.known = pods.pod[0].ready = pods.pod[1].ready = false;
    voting("");
    pods.pod[2].deleting = true;
    ck_assert_str_eq(replaced(), "none");
    pods.pod[2].overdue_ms = 1;
    ck_assert_str_eq(replaced(), "db-0");
}
END_TEST

START_TEST(the_primary_restarts_last_whatever_its_name)
{
    all_new();
    (void)text_copy(cluster.leader, LIMIT_NAME, "db-1");
    cluster.n_members = 0;
    add_member("db-0", MEMBER_ROLE_REPLICA);
    add_member("db-1", MEMBER_ROLE_PRIMARY);
    names_add(&view.pending_restarts, "db-0");
    names_add(&view.pending_restarts, "db-1");
    ck_assert_str_eq(decided(), "restart db-0");
}
END_TEST

START_TEST(a_standby_leader_does_not_count_as_a_streaming_standby)
{
    all_new();
    cluster.sync = (struct sync_state){ .exists = false };
    cluster.members[0].role = MEMBER_ROLE_STANDBY_LEADER;
    cluster.members[0].streaming = true;
    names_add(&view.pending_restarts, "db-0");
    ck_assert_str_eq(decided(), "restart db-0");
    cluster.members[1].streaming = false;
    ck_assert_int_eq(rollout_decide(&view).action, ROLLOUT_WAIT);
}
END_TEST

START_TEST(a_single_member_restarts_without_a_synchronous_standby)
{
    all_new();
    pods.n = cluster.n_members = 1;
    view.replicas = 1;
    cluster.sync.standbys.n = 0;
    names_add(&view.pending_restarts, "db-0");
    ck_assert_str_eq(decided(), "restart db-0");
}
END_TEST

START_TEST(a_pod_on_a_lost_node_does_not_hold_the_rollout_after_a_scale_in)
{
    struct pod *surplus = add_pod("db-2", COMPONENT_DATA, "old");
    surplus->deleting = true;
    ck_assert_int_eq(rollout_decide(&view).action, ROLLOUT_WAIT);
    surplus->overdue_ms = 1;
    ck_assert_str_eq(decided(), "delete db-1");
}
END_TEST

START_TEST(recovery_needs_no_votes_for_a_pod_that_has_none)
{
    cluster.leader[0] = '\0';
    cluster.configured = true;
    (void)text_copy(pods.pod[0].revision, LIMIT_LABEL, "new");
    view.voters.known = false;
    pods.pod[1].has_running_container = false;
    ck_assert_str_eq(replaced(), "none");
    if (_i == 0)
        view.witness_exists = false;
    else
        voting("0");
    ck_assert_str_eq(replaced(), "db-1");
}
END_TEST

START_TEST(any_sign_of_another_member_means_that_it_is_not_alone)
{
    view.chart_replicas = 1;
    ck_assert(!rollout_has_lone_member(&view));
    pods.n = 1;
    ck_assert(!rollout_has_lone_member(&view));
    view.replicas = 1;
    ck_assert(!rollout_has_lone_member(&view));
    view.witness_exists = false;
    ck_assert(!rollout_has_lone_member(&view));
    cluster.n_members = 1;
    ck_assert(rollout_has_lone_member(&view));
}
END_TEST

START_TEST(a_standby_whose_log_is_blocked_is_the_second_choice)
{
    text_copy(pods.pod[1].revision, sizeof(pods.pod[1].revision), "new");
    (void)add_pod("db-2", COMPONENT_DATA, "new");
    add_member("db-2", MEMBER_ROLE_REPLICA);
    view.replicas = 3;
    names_add(&cluster.sync.standbys, "db-2");
    cluster.members[1].log_blocked = true;
    ck_assert_str_eq(rollout_switchover_target(&view, false)->name, "db-2");
    cluster.members[2].damaged = true;
    ck_assert_str_eq(rollout_switchover_target(&view, false)->name, "db-1");
}
END_TEST

START_TEST(an_unreadable_pause_holds_a_pending_restart)
{
    text_copy(view.revision, sizeof(view.revision), "old");
    names_add(&view.pending_restarts, "db-1");
    ck_assert_int_eq(rollout_decide(&view).action, ROLLOUT_RESTART);
    cluster.paused = cluster.pause_unknown = true;
    ck_assert_ptr_nonnull(strstr(rollout_decide(&view).reason, "cannot be read"));
}
END_TEST

START_TEST(the_order_of_the_pods_does_not_choose_the_next_one)
{
    const struct pod first = pods.pod[0];
    pods.pod[0] = pods.pod[1];
    pods.pod[1] = first;
    view.never_ready_since.ms = 1;
    view.now.ms += ROLLOUT_NEVER_READY_MS;
    ck_assert_str_eq(rollout_next_pod_to_recreate(&view)->name, "db-0");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("roll");
    TCase *tcase = tcase_create("roll");
    tcase_add_checked_fixture(tcase, setup, NULL);
    tcase_add_test(tcase, the_order);
    tcase_add_test(tcase, restarts);
    tcase_add_test(tcase, what_holds_a_restart_up);
    tcase_add_test(tcase, three_data_pods_highest_first);
    tcase_add_test(tcase, what_holds_it_up);
    tcase_add_test(tcase, a_broken_pod_is_mended);
    tcase_add_test(tcase, a_pod_that_never_ran);
    tcase_add_test(tcase, several_broken_pods);
    tcase_add_test(tcase, a_mistake_in_the_first_installation);
    tcase_add_test(tcase, what_has_lived_is_left_alone);
    tcase_add_test(tcase, without_a_witness);
    tcase_add_test(tcase, away_from_a_cordoned_node);
    tcase_add_test(tcase, ordinals);
    tcase_add_test(tcase, a_fallback_stops_the_rollout);
    tcase_add_test(tcase, rollback_without_a_primary);
    tcase_add_test(tcase, rollback_without_etcd);
    tcase_add_test(tcase, rollback_repairs_etcd_in_failsafe_mode);
    tcase_add_test(tcase, outage_during_a_rollout_keeps_a_failsafe_primary);
    tcase_add_test(tcase, corrected_bootstrap);
    tcase_add_test(tcase, settings_reach_any_member);
    tcase_add_test(tcase, an_unready_voter_stays_while_the_witness_terminates);
    tcase_add_loop_test(tcase, a_primary_that_lost_its_lease_keeps_its_vote, 0, 2);
    tcase_add_test(tcase, a_stale_pod_status_is_no_evidence);
    tcase_add_test(tcase, recovery_takes_no_second_vote);
    tcase_add_test(tcase, the_primary_restarts_last_whatever_its_name);
    tcase_add_test(tcase, a_standby_leader_does_not_count_as_a_streaming_standby);
    tcase_add_test(tcase, a_single_member_restarts_without_a_synchronous_standby);
    tcase_add_test(tcase, a_pod_on_a_lost_node_does_not_hold_the_rollout_after_a_scale_in);
    tcase_add_loop_test(tcase, recovery_needs_no_votes_for_a_pod_that_has_none, 0, 2);
    tcase_add_test(tcase, any_sign_of_another_member_means_that_it_is_not_alone);
    tcase_add_test(tcase, a_standby_whose_log_is_blocked_is_the_second_choice);
    tcase_add_test(tcase, an_unreadable_pause_holds_a_pending_restart);
    tcase_add_test(tcase, the_order_of_the_pods_does_not_choose_the_next_one);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
