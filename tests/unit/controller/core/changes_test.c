#include "controller/core/changes.h"

#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/text.h"
#include "tests/unit/support/suite.h"

static struct cluster_view cluster;
static struct pods pods;
static struct changes changes;
static struct mono now;
static char last_text[CHANGE_TEXT]; /* of the last change that was told */

static void add_pod(const char *name, enum component component)
{
    struct pod *pod = &pods.pod[pods.n++];
    *pod = (struct pod){ .component = component, .ready = true, .node = "n", .namespace = "shop" };
    (void)text_copy(pod->name, sizeof(pod->name), name);
    (void)snprintf(pod->uid, sizeof(pod->uid), "uid-%.30s", name);
}

static void add_member(const char *name, enum member_role role)
{
    struct member *member = &cluster.members[cluster.n_members++];
    *member = (struct member){ .role = role, .state = MEMBER_RUNNING, .tags = tags_default() };
    member->streaming = role == MEMBER_ROLE_REPLICA;
    (void)text_copy(member->name, sizeof(member->name), name);
}

/* The reasons that one more look says, after `ms`. */
static const char *look_after(int64_t ms)
{
    static char text[400];
    size_t len = 0;
    text[0] = '\0';
    now.ms += ms;
    struct change_list list = changes_detect(
        &changes, &(struct changes_view){ .now = now, .cluster = &cluster, .pods = &pods });
    if (list.n > 0)
        memcpy(last_text, list.change[list.n - 1].text, sizeof(last_text));
    for (size_t i = 0; i < list.n; i++)
        len += (size_t)snprintf(text + len, sizeof(text) - len, "%s%s:%.40s", i > 0 ? " " : "",
                                list.change[i].reason, list.change[i].pod);
    return text;
}

static void setup(void)
{
    cluster = (struct cluster_view){ .known = true, .leader = "db-0", .ttl_ms = 10000 };
    pods = (struct pods){ 0 };
    changes = (struct changes){ 0 };
    now = (struct mono){ 1000000 };
    add_pod("db-0", COMPONENT_DATA);
    add_pod("db-1", COMPONENT_DATA);
    add_pod("db-witness-a", COMPONENT_WITNESS);
    add_member("db-0", MEMBER_ROLE_PRIMARY);
    add_member("db-1", MEMBER_ROLE_REPLICA);
    ck_assert_str_eq(look_after(0), ""); /* what is there at first is no news */
    ck_assert_str_eq(look_after(1000), "");
}

/* Lost after a ttl of silence, once; without a primary nobody can stream. */
START_TEST(standby_lost_and_back)
{
    cluster.members[1].streaming = false;
    ck_assert_str_eq(look_after(1000), "");
    ck_assert_str_eq(look_after(9999), "");
    ck_assert_str_eq(look_after(1), "StandbyLost:db-1");
    ck_assert_str_eq(look_after(20000), "");
    cluster.members[1].streaming = true;
    ck_assert_str_eq(look_after(1000), "StandbyBack:db-1");
    cluster.leader[0] = '\0';
    cluster.members[1].streaming = false;
    ck_assert_str_eq(look_after(60000), "");
}
END_TEST

static bool warns(const char *kind)
{
    return changes_note_sidecar_event(&changes, kind, now);
}

static void set_standby(bool synchronous)
{
    cluster.members[1].streaming = synchronous;
    cluster.sync = (struct sync_state){ .exists = true, .leader = "db-0" };
    if (synchronous)
        names_add(&cluster.sync.standbys, "db-1");
}

/* A deletion, a restart or a switchover takes the standby away. */
static void begin_planned_step(int kind)
{
    set_standby(true);
    pods.pod[1].deleting = kind == 0;
    cluster.members[1].pending_restart = cluster.members[1].tags.nosync = kind == 1;
    ck_assert(kind != 2 || !warns("switchover"));
    set_standby(false);
    ck_assert_str_eq(look_after(0), "");
    ck_assert(!warns("one-copy"));
    pods.pod[1].deleting = cluster.members[1].pending_restart = false;
    ck_assert_str_eq(look_after(CHANGES_PLANNED_MS - 1), "");
}

START_TEST(a_planned_step_that_ends_in_time_is_no_warning)
{
    begin_planned_step(_i);
    set_standby(true);
    ck_assert_str_eq(look_after(0), "");
    ck_assert_str_eq(look_after(CHANGES_PLANNED_MS), "");
}
END_TEST

START_TEST(a_planned_step_that_does_not_end_is_a_warning)
{
    begin_planned_step(_i);
    ck_assert_str_eq(look_after(1), "StandbyLost:db-1 OneCopy:db-0");
    ck_assert_str_eq(look_after(1000), "");
}
END_TEST

START_TEST(a_loss_after_a_planned_step_is_a_warning_at_once)
{
    set_standby(true);
    ck_assert(warns("one-copy"));
    ck_assert(!warns("switchover"));
    ck_assert_str_eq(look_after(0), "");
    ck_assert_str_eq(look_after(5000), "");
    ck_assert(warns("one-copy"));
    ck_assert(!warns("switchover") && warns("failover") && warns("one-copy"));
    pods.pod[1].deleting = pods.pod[1].node_unreachable = true;
    ck_assert_str_eq(look_after(0), "");
    ck_assert(warns("one-copy"));
}
END_TEST

START_TEST(witness_and_node)
{
    (void)text_copy(pods.pod[2].name, LIMIT_KUBE_NAME, "db-witness-b");
    (void)text_copy(pods.pod[2].uid, LIMIT_UID, "uid-b");
    pods.pod[2].ready = false;
    ck_assert_str_eq(look_after(1000), "");
    pods.pod[2].ready = true;
    ck_assert_str_eq(look_after(1000), "WitnessReplaced:db-witness-b");
    pods.pod[1].deleting = true;
    pods.pod[1].overdue_ms = 9999;
    ck_assert_str_eq(look_after(1000), "");
    pods.pod[1].overdue_ms = 10000;
    (void)text_copy(pods.pod[1].claims, LIMIT_CLAIMS, "data-db-1 etcd-db-1");
    ck_assert_str_eq(look_after(1000), "NodeLost:db-1");
    ck_assert_ptr_nonnull(
        strstr(last_text, "kubectl delete pvc data-db-1 etcd-db-1 --wait=false -n shop,"));
    ck_assert_ptr_nonnull(strstr(last_text, "kubectl taint nodes"));
    ck_assert_str_eq(look_after(1000), "");
    pods.pod[2].deleting = true;
    pods.pod[2].overdue_ms = 10000;
    ck_assert_str_eq(look_after(1000), "NodeLost:db-witness-b");
    ck_assert_ptr_nonnull(strstr(last_text, "has no volume"));
}
END_TEST

START_TEST(no_command_is_cut_off)
{
    memset(pods.pod[1].node, 'n', LIMIT_KUBE_NAME - 1);
    (void)text_copy(pods.pod[1].claims, LIMIT_CLAIMS, "data-db-1 etcd-db-1");
    pods.pod[1].deleting = true;
    pods.pod[1].overdue_ms = 10000;
    ck_assert_str_eq(look_after(1000), "NodeLost:db-1");
    ck_assert_ptr_null(strstr(last_text, "kubectl"));
}
END_TEST

/* Kubernetes lets a pod of a lost node be for minutes before it deletes it. */
START_TEST(node_that_is_not_heard_of)
{
    pods.pod[1].node_unreachable = true;
    ck_assert_str_eq(look_after(1000), "");
    ck_assert_str_eq(look_after(9999), "");
    ck_assert_str_eq(look_after(1), "NodeLost:db-1");
    ck_assert_ptr_nonnull(strstr(last_text, "db-1 is unreachable on node n"));
    pods.pod[1].deleting = true;
    pods.pod[1].overdue_ms = 10000;
    ck_assert_str_eq(look_after(1000), ""); /* once */
}
END_TEST

START_TEST(nothing_while_the_cluster_is_not_known)
{
    cluster.known = false;
    pods.pod[1].node_unreachable = true;
    ck_assert_str_eq(look_after(1000), "");
    ck_assert_str_eq(look_after(10000), "");
    cluster.known = true;
    ck_assert_str_eq(look_after(1000), "");
    ck_assert_str_eq(look_after(10000), "NodeLost:db-1");
}
END_TEST

START_TEST(a_restore_is_reported_with_its_target)
{
    struct upgrade *record = &cluster.upgrade;
    *record = (struct upgrade){ .phase = UPGRADE_PREPARING,
                                .restore = { .kind = "latest", .backup = "a-label" } };
    ck_assert_str_eq(look_after(1), "RestoreStarted:");
    ck_assert_ptr_nonnull(strstr(last_text, "the end of the archive"));
    record->phase = UPGRADE_RUNNING;
    text_copy(record->restore.target, sizeof(record->restore.target), "noon");
    ck_assert_str_eq(look_after(1), "RestoreRunning:");
    ck_assert_ptr_nonnull(strstr(last_text, "noon"));
    record->phase = UPGRADE_DONE;
    text_copy(record->restore.kind, sizeof(record->restore.kind), "backup");
    ck_assert_str_eq(look_after(1), "RestoreCompleted:");
    ck_assert_ptr_nonnull(strstr(last_text, "a-label"));
    record->phase = UPGRADE_FAILED;
    text_copy(record->restore.kind, sizeof(record->restore.kind), "undo");
    ck_assert_str_eq(look_after(1), "RestoreFailed:");
    ck_assert_ptr_nonnull(strstr(last_text, "the original data"));
}
END_TEST

START_TEST(a_standby_that_an_upgrade_replaces_is_not_lost)
{
    struct member *standby = &cluster.members[1];
    cluster.upgrade.phase = UPGRADE_COMMITTED;
    ck_assert_str_eq(look_after(1), "UpgradeCommitted:");
    standby->streaming = false;
    standby->upgrade.superseded = true;
    ck_assert_str_eq(look_after(1), "");
    ck_assert_str_eq(look_after(60000), "");
    standby->upgrade = (struct upgrade_report){ .unfinished = true };
    ck_assert_str_eq(look_after(60000), "");
    standby->upgrade.unfinished = false;
    ck_assert_str_eq(look_after(1), "");
    cluster.n_members = 1;
    ck_assert_str_eq(look_after(10000), "StandbyLost:db-1");
}
END_TEST

START_TEST(a_restart_of_a_standby_is_no_loss)
{
    cluster.members[1].pending_restart = true;
    ck_assert_str_eq(look_after(1), "");
    cluster.members[1].state = MEMBER_RESTARTING;
    cluster.members[1].streaming = false;
    ck_assert_str_eq(look_after(1), "");
    ck_assert_str_eq(look_after(10000), "");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("changes");
    TCase *tcase = tcase_create("changes");
    tcase_add_checked_fixture(tcase, setup, NULL);
    tcase_add_test(tcase, standby_lost_and_back);
    tcase_add_loop_test(tcase, a_planned_step_that_ends_in_time_is_no_warning, 0, 3);
    tcase_add_loop_test(tcase, a_planned_step_that_does_not_end_is_a_warning, 0, 3);
    tcase_add_test(tcase, a_loss_after_a_planned_step_is_a_warning_at_once);
    tcase_add_test(tcase, witness_and_node);
    tcase_add_test(tcase, no_command_is_cut_off);
    tcase_add_test(tcase, node_that_is_not_heard_of);
    tcase_add_test(tcase, nothing_while_the_cluster_is_not_known);
    tcase_add_test(tcase, a_restore_is_reported_with_its_target);
    tcase_add_test(tcase, a_standby_that_an_upgrade_replaces_is_not_lost);
    tcase_add_test(tcase, a_restart_of_a_standby_is_no_loss);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
