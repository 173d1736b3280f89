#include "controller/core/members.h"

#include <check.h>
#include <stdio.h>

#include "base/text.h"
#include "controller/core/quorum.h"
#include "controller/core/replacement.h"
#include "controller/core/scale_in.h"
#include "controller/core/witness.h"
#include "tests/unit/support/suite.h"

static struct cluster_view cluster;
static struct pods pods;
static struct rollout_view view;
static struct pod *const db = pods.pod;
static struct pod *witness;

static struct pod *add_running_pod(const char *name, enum component component)
{
    struct pod *pod = &pods.pod[pods.n++];
    *pod = (struct pod){ .component = component,
                         .revision = "r",
                         .ready = true,
                         .was_ready = true,
                         .has_running_container = true };
    (void)text_copy(pod->name, sizeof(pod->name), name);
    (void)snprintf(pod->node, sizeof(pod->node), "node-%zu", pods.n);
    return pod;
}

static void set_roles(size_t primary, size_t synchronous)
{
    cluster.sync = (struct sync_state){ .exists = true };
    (void)text_copy(cluster.leader, LIMIT_NAME, db[primary].name);
    (void)text_copy(cluster.sync.leader, LIMIT_NAME, db[primary].name);
    names_add(&cluster.sync.standbys, db[synchronous].name);
    for (size_t i = 0; i < cluster.n_members; i++) {
        cluster.members[i].role = i == primary ? MEMBER_ROLE_PRIMARY : MEMBER_ROLE_REPLICA;
        cluster.members[i].streaming = i != primary;
    }
}

static struct members_plan after(int64_t ms)
{
    members_track(&view);
    view.now.ms += ms;
    view.wall.ms += ms;
    const struct members_plan plan = members_decide(&view);
    view.waiting = plan.stops.waiting;
    return plan;
}

static void install(int replicas)
{
    cluster = (struct cluster_view){ .known = true, .configured = true, .sync_count = 1 };
    pods.n = 0;
    view = (struct rollout_view){ .now = { 1 },
                                  .wall = { 1000000 },
                                  .cluster = &cluster,
                                  .pods = &pods,
                                  .set = "db",
                                  .set_known = true,
                                  .replicas = replicas,
                                  .revision = "r",
                                  .witness_known = true,
                                  .witness_exists = true,
                                  .voters.known = true,
                                  .settings_current = true };
    for (int i = 0; i < replicas; i++) {
        struct member *member = &cluster.members[cluster.n_members++];
        *member = (struct member){ .state = MEMBER_RUNNING, .tags = tags_default() };
        (void)snprintf(member->name, sizeof(member->name), "db-%d", i);
        (void)add_running_pod(member->name, COMPONENT_DATA);
    }
    witness = add_running_pod("db-witness-a", COMPONENT_WITNESS);
    names_add(&view.voters.voting, "db-0");
    names_add(&view.voters.voting, "db-1");
    names_add(&view.voters.voting, "db-witness");
    set_roles(0, 1);
    ck_assert_int_eq(after(ROLLOUT_HEALTHY_MS).step.action, ROLLOUT_DONE);
}

static void terminate(struct pod *pod)
{
    pod->deleting = true;
    pod->grace_ms = 120000;
    pod->deadline_ms = view.wall.ms + pod->grace_ms;
}

static void make_pending(struct pod *pod)
{
    pod->ready = pod->was_ready = pod->has_running_container = pod->deleting = false;
    pod->node[0] = '\0';
    (void)text_copy(pod->pending, sizeof(pod->pending), "0/3 nodes are available");
    names_remove(&view.voters.voting, pod == witness ? "db-witness" : pod->name);
}

/* The last pod takes its place in the list. */
static void remove_pod(struct pod *pod)
{
    *pod = pods.pod[--pods.n];
}

static enum rollout_action action(void)
{
    return after(0).step.action;
}

static const char *waiting(void)
{
    static char text[200];
    (void)after(0);
    return names_join(&view.waiting, text, sizeof(text));
}

START_TEST(the_witness_is_replaced_only_while_both_data_voters_stay)
{
    install(2);
    view.witness_outdated = true;
    ck_assert_int_eq(action(), ROLLOUT_REMOVE_WITNESS);
    view.voters.known = false;
    ck_assert_int_eq(action(), ROLLOUT_WAIT);
    view.voters.known = true;
    terminate(&db[_i]);
    ck_assert_int_eq(action(), ROLLOUT_WAIT);
    make_pending(&db[_i]);
    ck_assert_int_eq(after(600000).step.action, ROLLOUT_WAIT);
    cluster.known = witness->ready = false;
    view.voters.voting.n = 0;
    ck_assert_int_eq(after(600000).step.action, ROLLOUT_WAIT);
}
END_TEST

START_TEST(a_new_witness_waits_for_its_predecessor_and_the_data_pods)
{
    install(2);
    view.witness_replacing = view.witness_scaling_down = true;
    ck_assert_int_eq(action(), ROLLOUT_WAIT);
    terminate(witness);
    view.witness_scaling_down = false;
    ck_assert_int_eq(action(), ROLLOUT_CREATE_WITNESS);
    view.witness_replacing = false;
    pods.pod[pods.n++] = (struct pod){ .component = COMPONENT_WITNESS, .gated = true };
    ck_assert_int_eq(action(), ROLLOUT_WAIT);
    witness->ready = cluster.known = false;
    ck_assert_int_eq(action(), ROLLOUT_ADMIT_WITNESS);
    make_pending(&db[_i]);
    ck_assert_int_eq(action(), ROLLOUT_WAIT);
}
END_TEST

START_TEST(a_witness_without_a_vote_makes_room)
{
    install(2);
    make_pending(witness);
    ck_assert_int_eq(action(), ROLLOUT_WAIT);
    make_pending(&db[_i]);
    ck_assert_int_eq(action(), ROLLOUT_REMOVE_WITNESS);
    witness->node[0] = 'n';
    ck_assert_int_eq(action(), ROLLOUT_WAIT);
    ck_assert_pstr_eq(after(WITNESS_BLOCKING_MS).step.event, "WitnessBlocking");
    names_add(&view.voters.voting, "db-witness");
    ck_assert_int_eq(action(), ROLLOUT_WAIT);
}
END_TEST

START_TEST(a_rollout_waits_after_an_outage_of_etcd_but_not_after_a_late_reply)
{
    install(2);
    db[1].revision[0] = 'o';
    cluster.known = false;
    (void)after(ROLLOUT_DISTURBED_MS - _i);
    cluster.known = true;
    ck_assert_int_eq(action(), _i == 0 ? ROLLOUT_WAIT : ROLLOUT_DELETE);
    ck_assert_int_eq(after(ROLLOUT_HEALTHY_MS).step.action, ROLLOUT_DELETE);
}
END_TEST

START_TEST(a_single_terminating_member_is_not_delayed)
{
    install(3);
    terminate(&pods.pod[_i]);
    ck_assert_ptr_null(after(0).stops.held);
    ck_assert_uint_eq(view.waiting.n, 3);
}
END_TEST

START_TEST(voters_stop_one_at_a_time_within_half_the_grace_period)
{
    install(2);
    terminate(&db[0]);
    terminate(&db[1]);
    ck_assert_str_eq(waiting(), "db-0,db-witness");
    make_pending(&db[1]);
    ck_assert_ptr_eq(after(59000).stops.held, &db[0]);
    ck_assert_ptr_null(after(1000).stops.held);
}
END_TEST

START_TEST(a_shutdown_is_not_delayed)
{
    install(2);
    terminate(&db[0]);
    terminate(&db[1]);
    if (_i == 0)
        view.replicas = 0;
    else
        terminate(witness);
    ck_assert_ptr_null(after(0).stops.held);
    ck_assert_int_eq(after(SCALE_IN_MOVE_MS).step.action, ROLLOUT_WAIT);
}
END_TEST

START_TEST(a_primary_does_not_wait_for_a_broken_standby)
{
    install(2);
    cluster.sync.standbys.n = 0;
    terminate(&db[0]);
    ck_assert_ptr_eq(after(0).stops.held, &db[0]);
    cluster.members[1].state = MEMBER_START_FAILED;
    ck_assert_ptr_null(after(0).stops.held);
}
END_TEST

START_TEST(a_scale_in_moves_sync_and_then_the_primary)
{
    install(4);
    set_roles(2, 3);
    view.replicas = 2;
    terminate(&db[2]);
    ck_assert_ptr_eq(after(0).stops.held, &db[2]);
    terminate(&db[3]);
    ck_assert_str_eq(waiting(), "db-0,db-1,db-2,db-witness");
    set_roles(2, 0);
    ck_assert_str_eq(waiting(), "db-0,db-1,db-witness");
    set_roles(0, 1);
    ck_assert_int_eq(after(SCALE_IN_MOVE_MS).step.action, ROLLOUT_WAIT);
}
END_TEST

START_TEST(the_successor_of_a_leaving_primary_stays)
{
    install(3);
    set_roles(0, 2);
    terminate(&db[0]);
    ck_assert_ptr_null(after(0).stops.held);
    terminate(&db[2]);
    ck_assert_ptr_eq(after(0).stops.held, &db[2]);
}
END_TEST

START_TEST(a_scale_in_without_a_successor_is_postponed)
{
    install(4);
    set_roles(2, 3);
    view.replicas = 2;
    cluster.members[0].streaming = cluster.members[1].streaming = false;
    ck_assert_int_eq(after(SCALE_IN_MOVE_MS).step.replicas, 4);
    view.retained = 2;
    ck_assert_int_eq(action(), ROLLOUT_WAIT);
    cluster.members[1].streaming = true;
    ck_assert_int_eq(action(), ROLLOUT_SCALE);
    ck_assert_int_eq(after(0).step.replicas, 2);
}
END_TEST

static void delay_scale_in(void)
{
    install(4);
    set_roles(2, 3);
    view.replicas = view.retained = 2;
    view.can_detach = true;
    cluster.members[0].streaming = cluster.members[1].streaming = false;
    for (int i = 3; i >= 2; i--) {
        ck_assert(action() == ROLLOUT_DETACH && after(0).step.pod == &db[i]);
        db[i].detached = true;
    }
    ck_assert_int_eq(after(0).step.replicas, 2);
    view.retained = 0;
    ck_assert_int_eq(after(600000).step.action, ROLLOUT_WAIT);
}

START_TEST(kept_pods_return_to_the_statefulset_with_the_leader_last)
{
    delay_scale_in();
    if (_i == 0)
        cluster.members[0].streaming = true;
    else
        view.replicas = _i == 1 ? 4 : 0;
    ck_assert(action() == ROLLOUT_ATTACH && after(0).step.pod == &db[3]);
    db[3].detached = false;
    ck_assert(action() == ROLLOUT_ATTACH && after(0).step.pod == &db[2]);
}
END_TEST

START_TEST(a_detached_pod_does_not_keep_another_from_being_recreated)
{
    delay_scale_in();
    remove_pod(&db[3]);
    ck_assert_int_eq(after(SCALE_IN_MOVE_MS).step.replicas, 4);
    view.retained = 2;
    ck_assert_int_eq(action(), ROLLOUT_ATTACH);
    db[2].detached = false;
    ck_assert_int_eq(action(), ROLLOUT_WAIT);
}
END_TEST

START_TEST(a_voting_witness_in_the_way_is_reported_and_kept)
{
    install(2);
    make_pending(&db[1]);
    ck_assert_ptr_null(after(WITNESS_REPORT_MS).blocked);
    db[1].created_ms = view.wall.ms;
    (void)text_copy(db[1].pending, LIMIT_PENDING,
                    "1 node(s) didn't satisfy existing pods anti-affinity rules");
    ck_assert_ptr_null(after(0).blocked);
    ck_assert_ptr_eq(after(WITNESS_REPORT_MS).blocked, &db[1]);
    ck_assert_int_eq(action(), ROLLOUT_WAIT);
}
END_TEST

START_TEST(only_the_second_pod_of_a_shared_node_is_exempt)
{
    install(3);
    (void)text_copy(witness->node, sizeof(witness->node), db[2].node);
    ck_assert_ptr_null(after(0).budget_exempt);
    (_i == 0 ? witness : &db[2])->ready = false;
    ck_assert_ptr_null(after(0).budget_exempt);
    make_pending(_i == 0 ? witness : &db[2]);
    ck_assert_ptr_eq(after(0).budget_exempt, _i == 0 ? &db[2] : witness);
    terminate(&db[1]);
    ck_assert_ptr_null(after(0).budget_exempt);
}
END_TEST

START_TEST(an_asynchronous_primary_and_its_successor_stop_in_turn)
{
    install(3);
    cluster.sync = (struct sync_state){ .exists = false };
    cluster.members[1].streaming = cluster.members[2].streaming = false;
    terminate(&db[0]);
    ck_assert_ptr_eq(after(0).stops.held, &db[0]);
    cluster.members[2].streaming = true;
    ck_assert_ptr_null(after(0).stops.held);
    terminate(&db[2]);
    ck_assert_ptr_eq(after(0).stops.held, &db[2]);
}
END_TEST

START_TEST(a_standby_that_cannot_take_over_stops_with_the_primary)
{
    install(3);
    terminate(&db[0]);
    ck_assert_str_eq(waiting(), "db-1,db-2,db-witness");
    terminate(&db[2]);
    ck_assert_str_eq(waiting(), "db-1,db-witness");
}
END_TEST

static const struct {
    const char *name;
    enum member_state state;
    bool no_key, new_pod, unreachable, paused, awaited;
} successors[] = {
    { "starting", MEMBER_STARTING, .awaited = true },
    { "new pod", .no_key = true, .new_pod = true, .awaited = true },
    { "old pod without a sidecar", .no_key = true },
    { "on a lost node", MEMBER_RUNNING, .unreachable = true },
    { "paused", MEMBER_RUNNING, .paused = true },
};

START_TEST(a_primary_waits_only_for_a_standby_that_may_soon_take_over)
{
    install(2);
    cluster.sync.standbys.n = 0;
    cluster.members[1].state = successors[_i].state;
    cluster.n_members = successors[_i].no_key ? 1 : 2;
    cluster.paused = successors[_i].paused;
    db[1].created_ms = successors[_i].new_pod ? view.wall.ms : 0;
    db[1].node_unreachable = successors[_i].unreachable;
    terminate(&db[0]);
    ck_assert_msg((after(0).stops.held == &db[0]) == successors[_i].awaited, "%s",
                  successors[_i].name);
}
END_TEST

START_TEST(a_member_is_not_held_when_that_protects_nothing)
{
    install(2);
    make_pending(witness);
    terminate(&db[1]);
    ck_assert_ptr_eq(after(0).stops.held, &db[1]);
    db[1].has_running_container = _i != 0;
    db[1].node_unreachable = _i == 1;
    cluster.known = _i != 2;
    ck_assert_ptr_null(after(STOPS_NO_PRIMARY_MS).stops.held);
}
END_TEST

START_TEST(an_unready_voter_counts_until_etcd_shows_that_its_vote_is_lost)
{
    install(2);
    witness->ready = false;
    terminate(&db[1]);
    ck_assert_ptr_null(after(0).stops.held);
    install(2);
    witness->ready = false;
    names_remove(&view.voters.voting, "db-witness");
    terminate(&db[1]);
    ck_assert_ptr_eq(after(0).stops.held, &db[1]);
}
END_TEST

START_TEST(a_surplus_synchronous_standby_stays_until_another_can_follow_it)
{
    install(3);
    set_roles(0, 2);
    view.replicas = 2;
    cluster.members[1].streaming = _i != 0;
    cluster.members[1].tags.nofailover = _i == 1;
    db[1].has_running_container = _i != 2;
    terminate(&db[2]);
    ck_assert_ptr_eq(after(0).stops.held, &db[2]);
    cluster.members[1].streaming = db[1].has_running_container = true;
    cluster.members[1].tags.nofailover = false;
    ck_assert_ptr_null(after(0).stops.held);
}
END_TEST

START_TEST(a_scale_in_to_one_member_does_not_wait_for_a_standby)
{
    install(2);
    view.replicas = 1;
    terminate(&db[1]);
    ck_assert_str_eq(waiting(), "db-0,db-witness");
}
END_TEST

START_TEST(a_scale_in_switches_over_a_paused_cluster)
{
    install(3);
    set_roles(2, 0);
    cluster.paused = true;
    terminate(&db[2]);
    ck_assert_int_eq(action(), ROLLOUT_WAIT); /* its pod will be recreated */
    install(3);
    set_roles(2, 0);
    cluster.paused = true;
    view.replicas = 2;
    terminate(&db[2]);
    ck_assert(action() == ROLLOUT_SWITCHOVER && after(0).step.pod == &db[0]);
    ck_assert_ptr_eq(after(0).stops.held, &db[2]);
    cluster.members[0].streaming = false;
    ck_assert_int_eq(action(), ROLLOUT_WAIT);
    ck_assert_ptr_eq(after(0).stops.held, &db[2]);
}
END_TEST

START_TEST(kept_pods_stay_detached_until_the_scale_in_can_finish)
{
    delay_scale_in();
    cluster.members[0].streaming = true;
    cluster.paused = _i == 0;
    cluster.members[2].role = _i == 1 ? MEMBER_ROLE_REPLICA : MEMBER_ROLE_PRIMARY;
    db[1].deleting = _i == 2;
    view.set_known = _i != 3;
    ck_assert_int_eq(action(), ROLLOUT_WAIT);
}
END_TEST

START_TEST(a_detached_pod_that_has_ended_is_returned)
{
    delay_scale_in();
    db[3].ended = true;
    ck_assert(action() == ROLLOUT_ATTACH && after(0).step.pod == &db[3]);
}
END_TEST

START_TEST(no_pod_is_detached_once_a_standby_can_take_over)
{
    install(3);
    set_roles(2, 0);
    view.replicas = 2;
    view.retained = 1;
    view.can_detach = true;
    ck_assert(action() == ROLLOUT_SCALE && after(0).step.replicas == 2);
}
END_TEST

START_TEST(an_outdated_witness_that_has_no_vote_is_replaced_without_etcd)
{
    install(2);
    view.witness_outdated = true;
    cluster.known = view.voters.known = false;
    ck_assert_int_eq(action(), ROLLOUT_WAIT);
    if (_i == 0)
        remove_pod(witness);
    else if (_i == 1)
        terminate(witness);
    else
        make_pending(witness);
    ck_assert_int_eq(action(), ROLLOUT_REMOVE_WITNESS);
    view.witness_known = false;
    ck_assert_int_eq(action(), ROLLOUT_WAIT);
}
END_TEST

START_TEST(an_outdated_witness_that_has_lost_its_vote_does_not_wait_for_health)
{
    install(2);
    view.witness_outdated = true;
    witness->ready = false;
    ck_assert_int_eq(action(), ROLLOUT_WAIT);
    names_remove(&view.voters.voting, "db-witness");
    ck_assert_int_eq(action(), ROLLOUT_REMOVE_WITNESS);
}
END_TEST

START_TEST(an_outdated_witness_is_replaced_for_a_third_pod_that_lacks_a_node)
{
    install(3);
    view.witness_outdated = true;
    db[2].ready = false;
    ck_assert_int_eq(action(), ROLLOUT_WAIT);
    make_pending(&db[2]);
    ck_assert_int_eq(action(), ROLLOUT_REMOVE_WITNESS);
    cluster.paused = true;
    ck_assert_int_eq(action(), ROLLOUT_WAIT);
}
END_TEST

START_TEST(a_broken_pod_is_replaced_before_the_witness)
{
    install(2);
    view.witness_outdated = true;
    db[1].revision[0] = 'o';
    db[1].ready = false;
    ck_assert(action() == ROLLOUT_DELETE && after(0).step.pod == &db[1]);
}
END_TEST

START_TEST(a_new_witness_that_has_not_voted_yet_stays_if_no_data_pod_is_pending)
{
    install(2);
    make_pending(witness);
    witness->node[0] = 'n';
    ck_assert_int_eq(after(WITNESS_BLOCKING_MS).step.action, ROLLOUT_WAIT);
}
END_TEST

START_TEST(of_two_witness_pods_the_ready_one_that_stays_is_the_voter)
{
    install(2);
    struct pod *second = add_running_pod("db-witness-b", COMPONENT_WITNESS);
    struct pod *old = _i == 0 ? witness : second, *new = _i == 0 ? second : witness;
    terminate(old);
    new->ready = false;
    ck_assert_ptr_eq(quorum_witness_pod(&pods), old);
    new->ready = true;
    ck_assert_ptr_eq(quorum_witness_pod(&pods), new);
}
END_TEST

static struct storage_view storage;
static struct claim *const primary_claims = storage.members[0].claims;
static struct claim *const standby_claims = storage.members[1].claims;

static void install_with_claims(int replicas)
{
    install(replicas);
    storage = (struct storage_view){ .known = true };
    view.storage = &storage;
    storage.wanted[CLAIM_DATA].size_bytes = storage.wanted[CLAIM_ETCD].size_bytes = 1000;
    for (int i = 0; i < replicas; i++) {
        struct member_storage *member = &storage.members[i];
        db[i].uid[0] = (char)('a' + i);
        member->archive = i > 0 ? ARCHIVE_COMPLETE : ARCHIVE_CURRENT;
        cluster.members[i].timeline = 1;
        member->usage[CLAIM_DATA] = (struct volume){ .size = 1000, .free = 600 };
        member->claims[CLAIM_DATA] = member->claims[CLAIM_ETCD] =
            (struct claim){ .name = "c",
                            .request_bytes = 1000,
                            .capacity_bytes = 1000,
                            .accepted = view.wall,
                            .accepted_timeline = 1,
                            .protected = true };
    }
    storage.wanted[CLAIM_DATA].size_bytes = 500;
    ck_assert_int_eq(action(), ROLLOUT_DONE);
}

static bool replaces(enum replacement_action wanted)
{
    return action() == ROLLOUT_REPLACE && after(0).step.replacement.action == wanted;
}

static void stop_standby_for_replacement(void)
{
    standby_claims[CLAIM_DATA].replace = true;
    ck_assert(replaces(REPLACEMENT_HOLD_POD) && after(0).step.pod == &db[1]);
    db[1].replacing = true;
    db[1].source_uid[0] = 'a';
    ck_assert_int_eq(action(), ROLLOUT_DELETE);
    terminate(&db[1]);
    cluster.sync.standbys.n = 0;
    db[1].ready = cluster.members[1].streaming = false;
    db[1].ended = true;
    ck_assert_int_eq(action(), ROLLOUT_WAIT);
    db[1].grace_ms = 0;
}

static void swap_standby_claim(enum claim_kind kind)
{
    ck_assert(replaces(REPLACEMENT_DELETE_CLAIM) && after(0).step.replacement.kind == kind);
    standby_claims[kind].deleting = true;
    ck_assert(replaces(REPLACEMENT_UNPROTECT_CLAIM));
    standby_claims[kind] = (struct claim){ 0 };
    ck_assert(replaces(REPLACEMENT_CREATE_CLAIM));
    standby_claims[kind] = (struct claim){ .name = "c", .replaced_pod = "b" };
}

START_TEST(the_standby_is_replaced_before_the_primary_switches_over)
{
    install_with_claims(2);
    const struct pod running = db[1];
    primary_claims[CLAIM_DATA].replace = true;
    stop_standby_for_replacement();
    swap_standby_claim(CLAIM_DATA);
    swap_standby_claim(CLAIM_ETCD);
    ck_assert(replaces(REPLACEMENT_RELEASE_POD));
    db[1] = running;
    ck_assert_int_eq(after(3600000).step.action, ROLLOUT_WAIT);
    set_roles(0, 1);
    ck_assert(replaces(REPLACEMENT_COMPLETE));
    standby_claims[CLAIM_DATA].replaced_pod[0] = '\0';
    ck_assert_int_eq(action(), ROLLOUT_SWITCHOVER);
}
END_TEST

enum { DOUBTS = 12 };

static void raise_doubt(int n)
{
    cluster.known = n != 0;
    cluster.paused = n == 1;
    cluster.members[0].stalled = n == 2;
    cluster.sync.leader[3] = n == 3 ? '1' : '0';
    view.voters.known = n != 4;
    witness->deleting = n == 5;
    db[0].deleting = n == 6;
    db[0].ready = n != 7;
    primary_claims[CLAIM_DATA].deleting = n == 8;
    storage.members[0].usage[CLAIM_DATA] =
        (struct volume){ .size = n == 9 ? 0 : 1000, .free = n == 10 ? 599 : 600 };
    storage.wanted[CLAIM_ETCD].size_bytes = n == 11 ? 999 : 1000;
}

START_TEST(a_replacement_does_not_begin_in_doubt)
{
    install_with_claims(2);
    standby_claims[CLAIM_DATA].replace = true;
    raise_doubt(_i);
    cluster.strict = _i == DOUBTS;
    storage.members[1].archive = _i == DOUBTS + 2 ? ARCHIVE_CURRENT : ARCHIVE_COMPLETE;
    if (_i == DOUBTS + 1) {
        cluster.sync = (struct sync_state){ .exists = false };
        cluster.members[1].streaming = false;
    }
    (void)after(REPLACEMENT_PATIENCE_MS);
    ck_assert(replaces(REPLACEMENT_REFUSE));
}
END_TEST

START_TEST(a_stopped_member_keeps_its_claims_in_doubt)
{
    install_with_claims(2);
    stop_standby_for_replacement();
    raise_doubt(_i);
    db[0].uid[0] = _i == DOUBTS ? 'x' : 'a';
    if (_i == DOUBTS + 1)
        names_add(&cluster.sync.standbys, "db-1");
    (void)after(REPLACEMENT_STOPPED_PATIENCE_MS);
    ck_assert(replaces(REPLACEMENT_REFUSE));
    standby_claims[CLAIM_DATA].replace = false;
    ck_assert(replaces(REPLACEMENT_RELEASE_POD));
}
END_TEST

START_TEST(the_etcd_claim_is_kept_if_another_voter_is_lost)
{
    install_with_claims(2);
    stop_standby_for_replacement();
    swap_standby_claim(CLAIM_DATA);
    names_remove(&view.voters.voting, "db-witness");
    ck_assert(replaces(REPLACEMENT_RELEASE_POD));
}
END_TEST

START_TEST(a_new_claim_keeps_the_automatic_growth_that_it_needs)
{
    install_with_claims(2);
    storage.wanted[CLAIM_DATA].limit_bytes = 5000;
    stop_standby_for_replacement();
    ck_assert_uint_eq(after(0).step.replacement.bytes, 500);
    storage.members[0].usage[CLAIM_DATA].free = 100;
    ck_assert_uint_eq(after(0).step.replacement.bytes, 1000);
}
END_TEST

START_TEST(a_broken_member_is_replaced_unless_it_may_have_something_to_lose)
{
    install_with_claims(2);
    standby_claims[CLAIM_DATA].replace = true;
    db[1].ready = cluster.members[1].streaming = false;
    ck_assert(replaces(REPLACEMENT_HOLD_POD));
    storage.members[1].archive = ARCHIVE_BEHIND;
    ck_assert_int_eq(action(), ROLLOUT_WAIT);
    storage.members[1].archive = ARCHIVE_CURRENT;
    cluster.members[0].timeline = 2;
    ck_assert_int_eq(action(), ROLLOUT_WAIT);
    cluster.sync = (struct sync_state){ .exists = false };
    standby_claims[CLAIM_DATA].replaced_pod[0] = 'x';
    ck_assert(replaces(REPLACEMENT_HOLD_POD));
}
END_TEST

START_TEST(a_request_does_not_last_for_ever)
{
    install_with_claims(2);
    primary_claims[CLAIM_DATA].replace = true;
    primary_claims[CLAIM_DATA].accepted.ms = 0;
    ck_assert(replaces(REPLACEMENT_ACCEPT));
    primary_claims[CLAIM_DATA].accepted = view.wall;
    ck_assert_int_eq(after(REPLACEMENT_GATHER_MS).step.action, ROLLOUT_SWITCHOVER);
    if (_i == 0)
        view.switchovers = REPLACEMENT_SWITCHOVERS;
    else
        (void)after(REPLACEMENT_EXPIRY_MS);
    ck_assert(replaces(REPLACEMENT_REFUSE));
}
END_TEST

START_TEST(an_asynchronous_scale_in_keeps_the_last_leader)
{
    install(3);
    view.replicas = 2;
    cluster.sync = (struct sync_state){ .exists = false };
    cluster.leader[0] = '\0';
    (void)text_copy(cluster.last_leader, LIMIT_NAME, "db-2");
    ck_assert_int_eq(after(SCALE_IN_NO_PRIMARY_MS).step.replicas, 3);
    view.retained = 1;
    ck_assert_int_eq(action(), ROLLOUT_WAIT);
}
END_TEST

START_TEST(a_member_that_reports_nothing_of_its_archive_is_kept_while_its_sidecar_runs)
{
    install_with_claims(2);
    standby_claims[CLAIM_DATA].replace = true;
    storage.members[1].archive = ARCHIVE_UNKNOWN;
    ck_assert_int_eq(action(), ROLLOUT_WAIT);
    db[1].ready = cluster.members[1].streaming = false;
    ck_assert_int_eq(action(), ROLLOUT_WAIT);
    cluster.n_members = 1;
    ck_assert(replaces(REPLACEMENT_HOLD_POD));
}
END_TEST

START_TEST(a_member_that_does_not_stream_is_kept_if_the_request_has_no_timeline)
{
    install_with_claims(2);
    standby_claims[CLAIM_DATA].replace = true;
    standby_claims[CLAIM_DATA].accepted_timeline = cluster.members[0].timeline = 0;
    ck_assert(replaces(REPLACEMENT_HOLD_POD));
    cluster.n_members = 1;
    (void)after(REPLACEMENT_PATIENCE_MS);
    ck_assert(replaces(REPLACEMENT_REFUSE));
}
END_TEST

/* A forced deletion sets the grace period to 0 while the containers may still run. */
START_TEST(a_pod_that_has_not_ended_keeps_its_claims)
{
    install_with_claims(2);
    stop_standby_for_replacement();
    db[1].ended = false;
    db[1].deadline_ms = view.wall.ms;
    ck_assert_int_eq(after(REPLACEMENT_PATIENCE_MS - 1).step.action, ROLLOUT_WAIT);
    (void)after(1);
    ck_assert(replaces(REPLACEMENT_REFUSE));
}
END_TEST

/* The primary's claim has a capacity of 1000. */
static const struct {
    const char *name;
    uint64_t wanted, file_system, used;
    bool other_class, fits;
} sizes[] = {
    { "smaller, with room to spare", 500, 1000, 400, .fits = true },
    { "smaller, and too full", 500, 1000, 401, .fits = false },
    { "as large, however full", 1000, 1000, 990, .other_class = true, .fits = true },
    { "a directory again", 1000, 90000, 50000, .fits = true },
    { "a smaller directory", 999, 90000, 50000, .fits = false },
    { "from a directory to a volume", 1000, 90000, 50000, .other_class = true, .fits = false },
    { "from a nearly empty file system", 1000, 90000, 800, .other_class = true, .fits = true },
};

START_TEST(a_member_is_replaced_only_if_the_data_fits_its_new_claim)
{
    install_with_claims(2);
    standby_claims[CLAIM_DATA].replace = true;
    storage.wanted[CLAIM_DATA] =
        (struct claim_wanted){ .size_bytes = sizes[_i].wanted,
                               .class = { sizes[_i].other_class ? 'b' : '\0' } };
    storage.members[0].usage[CLAIM_DATA] =
        (struct volume){ .size = sizes[_i].file_system,
                         .free = sizes[_i].file_system - sizes[_i].used };
    ck_assert_msg(replaces(sizes[_i].fits ? REPLACEMENT_HOLD_POD : REPLACEMENT_REFUSE), "%s",
                  sizes[_i].name);
}
END_TEST

START_TEST(the_etcd_claim_shrinks_to_no_less_than_512_mib)
{
    install_with_claims(2);
    standby_claims[CLAIM_DATA].replace = true;
    primary_claims[CLAIM_ETCD].request_bytes = 1 << 30;
    storage.wanted[CLAIM_ETCD].size_bytes = 512 << 20;
    ck_assert(replaces(REPLACEMENT_HOLD_POD));
    storage.wanted[CLAIM_ETCD].size_bytes--;
    ck_assert(replaces(REPLACEMENT_REFUSE));
}
END_TEST

START_TEST(a_request_that_waiting_cannot_help_is_refused_at_once)
{
    install_with_claims(_i == 0 ? 3 : 2);
    storage.members[_i == 0 ? 2 : _i == 1 ? 0 : 1].claims[CLAIM_DATA].replace = true;
    view.replicas = _i == 1 ? 1 : 2;
    db[1].node_unreachable = _i == 2;
    if (_i == 3)
        primary_claims[CLAIM_DATA] = (struct claim){ 0 };
    ck_assert(replaces(REPLACEMENT_REFUSE));
}
END_TEST

START_TEST(strict_mode_allows_a_replacement_that_blocks_no_further_commit)
{
    install_with_claims(_i == 0 ? 3 : 2);
    cluster.strict = standby_claims[CLAIM_DATA].replace = true;
    db[1].ready = _i == 0;
    if (_i == 1)
        cluster.members[1].state = MEMBER_START_FAILED;
    if (_i == 2)
        cluster.n_members = 1;
    ck_assert(replaces(REPLACEMENT_HOLD_POD));
}
END_TEST

START_TEST(a_request_waits_for_a_while_for_its_pod_and_the_witness)
{
    install_with_claims(2);
    standby_claims[CLAIM_DATA].replace = true;
    if (_i == 0)
        terminate(&db[1]);
    else if (_i == 1)
        view.witness_replacing = view.witness_scaling_down = true;
    else
        remove_pod(_i == 2 ? &db[1] : witness);
    ck_assert_int_eq(after(REPLACEMENT_PATIENCE_MS - 1).step.action, ROLLOUT_WAIT);
    (void)after(1);
    ck_assert(replaces(REPLACEMENT_REFUSE));
}
END_TEST

START_TEST(a_ready_member_is_replaced_after_the_rollout_and_a_healthy_interval)
{
    install_with_claims(3);
    standby_claims[CLAIM_DATA].replace = true;
    db[2].revision[0] = 'o';
    ck_assert(action() == ROLLOUT_DELETE && after(0).step.pod == &db[2]);
    db[2].revision[0] = 'r';
    db[2].ready = false;
    ck_assert_int_eq(action(), ROLLOUT_WAIT);
    db[2].ready = true;
    ck_assert_int_eq(after(ROLLOUT_HEALTHY_MS - 1).step.action, ROLLOUT_WAIT);
    (void)after(1);
    ck_assert(replaces(REPLACEMENT_HOLD_POD));
}
END_TEST

START_TEST(the_primary_waits_for_other_requests_and_for_a_successor)
{
    install_with_claims(2);
    primary_claims[CLAIM_DATA].replace = true;
    ck_assert_int_eq(after(REPLACEMENT_GATHER_MS - 1).step.action, ROLLOUT_WAIT);
    ck_assert_int_eq(after(1).step.action, ROLLOUT_SWITCHOVER);
    cluster.members[1].tags.nofailover = true;
    ck_assert_int_eq(action(), ROLLOUT_WAIT);
}
END_TEST

START_TEST(a_member_that_is_not_ready_is_replaced_first)
{
    install_with_claims(3);
    for (int i = 0; i < 3; i++)
        storage.members[i].claims[CLAIM_DATA].replace = true;
    db[1 + _i].ready = false;
    ck_assert(replaces(REPLACEMENT_HOLD_POD) && after(0).step.pod == &db[1 + _i]);
}
END_TEST

START_TEST(a_held_pod_that_is_promoted_is_released_and_not_deleted)
{
    install_with_claims(2);
    standby_claims[CLAIM_DATA].replace = db[1].replacing = true;
    db[1].source_uid[0] = 'a';
    ck_assert_int_eq(action(), ROLLOUT_DELETE);
    set_roles(1, 0);
    ck_assert(replaces(REPLACEMENT_RELEASE_POD));
}
END_TEST

START_TEST(no_claim_is_deleted_while_kubernetes_is_not_watched)
{
    bool *const watched[] = { &storage.known, &view.set_known, &view.witness_known };
    install_with_claims(2);
    stop_standby_for_replacement();
    *watched[_i] = false;
    ck_assert_int_eq(after(REPLACEMENT_PATIENCE_MS).step.action, ROLLOUT_WAIT);
    *watched[_i] = true;
    ck_assert(replaces(REPLACEMENT_DELETE_CLAIM));
}
END_TEST

START_TEST(an_uninstall_releases_a_held_pod_with_its_claims)
{
    install_with_claims(2);
    stop_standby_for_replacement();
    storage.wanted[CLAIM_DATA].size_bytes = 0;
    storage.known = view.set_known = false;
    ck_assert(replaces(REPLACEMENT_RELEASE_POD));
}
END_TEST

START_TEST(a_foreign_finalizer_on_a_claim_is_waited_for)
{
    install_with_claims(2);
    stop_standby_for_replacement();
    standby_claims[CLAIM_DATA].deleting = true;
    standby_claims[CLAIM_DATA].protected = false;
    ck_assert_int_eq(after(REPLACEMENT_PATIENCE_MS).step.action, ROLLOUT_WAIT);
}
END_TEST

START_TEST(the_etcd_claim_is_deleted_only_once_the_votes_are_known)
{
    install_with_claims(2);
    stop_standby_for_replacement();
    swap_standby_claim(CLAIM_DATA);
    view.voters.known = false;
    ck_assert_int_eq(action(), ROLLOUT_WAIT);
    view.voters.known = true;
    swap_standby_claim(CLAIM_ETCD);
}
END_TEST

START_TEST(with_external_etcd_a_replacement_needs_no_votes)
{
    install_with_claims(2);
    remove_pod(witness);
    view.witness_exists = view.voters.known = false;
    stop_standby_for_replacement();
    swap_standby_claim(CLAIM_DATA);
    swap_standby_claim(CLAIM_ETCD);
    ck_assert(replaces(REPLACEMENT_RELEASE_POD));
}
END_TEST

START_TEST(the_next_request_waits_until_the_replaced_member_has_joined)
{
    install_with_claims(3);
    storage.members[2].claims[CLAIM_DATA].replaced_pod[0] = 'x';
    standby_claims[CLAIM_DATA].replace = true;
    ck_assert(replaces(REPLACEMENT_COMPLETE));
    db[2].ready = _i != 0;
    db[2].deleting = _i == 1;
    cluster.n_members = _i == 2 ? 2 : 3;
    if (_i == 3)
        remove_pod(&db[2]);
    ck_assert_int_eq(after(REPLACEMENT_PATIENCE_MS).step.action, ROLLOUT_WAIT);
}
END_TEST

START_TEST(a_replaced_member_that_leads_has_joined)
{
    install_with_claims(2);
    standby_claims[CLAIM_DATA].replaced_pod[0] = 'x';
    set_roles(1, 0);
    ck_assert(replaces(REPLACEMENT_COMPLETE));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("members");
    TCase *tcase = tcase_create("members");
    tcase_add_loop_test(tcase, the_witness_is_replaced_only_while_both_data_voters_stay, 0, 2);
    tcase_add_loop_test(tcase, a_new_witness_waits_for_its_predecessor_and_the_data_pods, 0, 2);
    tcase_add_loop_test(tcase, a_witness_without_a_vote_makes_room, 0, 2);
    tcase_add_loop_test(tcase, a_rollout_waits_after_an_outage_of_etcd_but_not_after_a_late_reply,
                        0, 2);
    tcase_add_loop_test(tcase, a_single_terminating_member_is_not_delayed, 0, 4);
    tcase_add_test(tcase, voters_stop_one_at_a_time_within_half_the_grace_period);
    tcase_add_loop_test(tcase, a_shutdown_is_not_delayed, 0, 2);
    tcase_add_test(tcase, a_primary_does_not_wait_for_a_broken_standby);
    tcase_add_test(tcase, a_scale_in_moves_sync_and_then_the_primary);
    tcase_add_test(tcase, the_successor_of_a_leaving_primary_stays);
    tcase_add_test(tcase, a_scale_in_without_a_successor_is_postponed);
    tcase_add_loop_test(tcase, only_the_second_pod_of_a_shared_node_is_exempt, 0, 2);
    tcase_add_loop_test(tcase, kept_pods_return_to_the_statefulset_with_the_leader_last, 0, 3);
    tcase_add_test(tcase, a_detached_pod_does_not_keep_another_from_being_recreated);
    tcase_add_test(tcase, a_voting_witness_in_the_way_is_reported_and_kept);
    tcase_add_test(tcase, an_asynchronous_primary_and_its_successor_stop_in_turn);
    tcase_add_test(tcase, a_standby_that_cannot_take_over_stops_with_the_primary);
    tcase_add_loop_test(tcase, a_primary_waits_only_for_a_standby_that_may_soon_take_over, 0,
                        sizeof(successors) / sizeof(successors[0]));
    tcase_add_loop_test(tcase, a_member_is_not_held_when_that_protects_nothing, 0, 3);
    tcase_add_test(tcase, an_unready_voter_counts_until_etcd_shows_that_its_vote_is_lost);
    tcase_add_loop_test(tcase, a_surplus_synchronous_standby_stays_until_another_can_follow_it, 0,
                        3);
    tcase_add_test(tcase, a_scale_in_to_one_member_does_not_wait_for_a_standby);
    tcase_add_test(tcase, a_scale_in_switches_over_a_paused_cluster);
    tcase_add_loop_test(tcase, kept_pods_stay_detached_until_the_scale_in_can_finish, 0, 4);
    tcase_add_test(tcase, a_detached_pod_that_has_ended_is_returned);
    tcase_add_test(tcase, no_pod_is_detached_once_a_standby_can_take_over);
    tcase_add_loop_test(tcase, an_outdated_witness_that_has_no_vote_is_replaced_without_etcd, 0, 3);
    tcase_add_test(tcase, an_outdated_witness_that_has_lost_its_vote_does_not_wait_for_health);
    tcase_add_test(tcase, an_outdated_witness_is_replaced_for_a_third_pod_that_lacks_a_node);
    tcase_add_test(tcase, a_broken_pod_is_replaced_before_the_witness);
    tcase_add_test(tcase, a_new_witness_that_has_not_voted_yet_stays_if_no_data_pod_is_pending);
    tcase_add_loop_test(tcase, of_two_witness_pods_the_ready_one_that_stays_is_the_voter, 0, 2);
    tcase_add_test(tcase, the_standby_is_replaced_before_the_primary_switches_over);
    tcase_add_loop_test(tcase, a_replacement_does_not_begin_in_doubt, 0, DOUBTS + 3);
    tcase_add_loop_test(tcase, a_stopped_member_keeps_its_claims_in_doubt, 0, DOUBTS + 2);
    tcase_add_test(tcase, the_etcd_claim_is_kept_if_another_voter_is_lost);
    tcase_add_test(tcase, a_new_claim_keeps_the_automatic_growth_that_it_needs);
    tcase_add_test(tcase, a_broken_member_is_replaced_unless_it_may_have_something_to_lose);
    tcase_add_loop_test(tcase, a_request_does_not_last_for_ever, 0, 2);
    tcase_add_test(tcase, an_asynchronous_scale_in_keeps_the_last_leader);
    tcase_add_test(tcase,
                   a_member_that_reports_nothing_of_its_archive_is_kept_while_its_sidecar_runs);
    tcase_add_test(tcase, a_member_that_does_not_stream_is_kept_if_the_request_has_no_timeline);
    tcase_add_test(tcase, a_pod_that_has_not_ended_keeps_its_claims);
    tcase_add_loop_test(tcase, a_member_is_replaced_only_if_the_data_fits_its_new_claim, 0,
                        sizeof(sizes) / sizeof(sizes[0]));
    tcase_add_test(tcase, the_etcd_claim_shrinks_to_no_less_than_512_mib);
    tcase_add_loop_test(tcase, a_request_that_waiting_cannot_help_is_refused_at_once, 0, 4);
    tcase_add_loop_test(tcase, strict_mode_allows_a_replacement_that_blocks_no_further_commit, 0,
                        4);
    tcase_add_loop_test(tcase, a_request_waits_for_a_while_for_its_pod_and_the_witness, 0, 4);
    tcase_add_test(tcase, a_ready_member_is_replaced_after_the_rollout_and_a_healthy_interval);
    tcase_add_test(tcase, the_primary_waits_for_other_requests_and_for_a_successor);
    tcase_add_loop_test(tcase, a_member_that_is_not_ready_is_replaced_first, 0, 2);
    tcase_add_test(tcase, a_held_pod_that_is_promoted_is_released_and_not_deleted);
    tcase_add_loop_test(tcase, no_claim_is_deleted_while_kubernetes_is_not_watched, 0, 3);
    tcase_add_test(tcase, an_uninstall_releases_a_held_pod_with_its_claims);
    tcase_add_test(tcase, a_foreign_finalizer_on_a_claim_is_waited_for);
    tcase_add_test(tcase, the_etcd_claim_is_deleted_only_once_the_votes_are_known);
    tcase_add_test(tcase, with_external_etcd_a_replacement_needs_no_votes);
    tcase_add_loop_test(tcase, the_next_request_waits_until_the_replaced_member_has_joined, 0, 4);
    tcase_add_test(tcase, a_replaced_member_that_leads_has_joined);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
