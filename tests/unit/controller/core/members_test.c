#include "controller/core/members.h"

#include <check.h>

#include "base/text.h"
#include "controller/core/quorum.h"
#include "controller/core/scale_in.h"
#include "controller/core/witness.h"
#include "tests/unit/controller/core/members_fixture.h"
#include "tests/unit/support/suite.h"

static void make_pending(struct pod *pod)
{
    pod->ready = pod->was_ready = pod->has_running_container = pod->deleting = false;
    pod->node[0] = '\0';
    (void)text_copy(pod->pending, sizeof(pod->pending), "0/3 nodes are available");
    names_remove(&view.voters.voting, pod == witness ? "db-witness" : pod->name);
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

START_TEST(a_rollout_waits_for_the_copy_of_a_slot)
{
    install(2);
    (void)text_copy(db[0].revision, sizeof(db[0].revision), "old");
    ck_assert_int_eq(after(ROLLOUT_HEALTHY_MS).step.action, ROLLOUT_SWITCHOVER);
    (void)text_copy(cluster.members[1].lacks_slot, LIMIT_NAME, "cdc");
    ck_assert_int_eq(action(), ROLLOUT_WAIT);
    ck_assert_str_eq(after(0).step.event, "SlotNotCopied");
    bool *const exemptions[] = { &view.accept_slot_loss, &db[0].cordoned,
                                 &cluster.members[0].damaged };
    *exemptions[_i] = true;
    ck_assert_int_eq(action(), ROLLOUT_SWITCHOVER);
}
END_TEST

START_TEST(a_rollout_waits_for_a_warming_standby_only_beside_a_sound_primary)
{
    install(2);
    (void)text_copy(db[0].revision, sizeof(db[0].revision), "old");
    cluster.members[1].warming = true;
    ck_assert_int_eq(after(ROLLOUT_HEALTHY_MS).step.action, ROLLOUT_WAIT);
    ck_assert_ptr_null(after(0).step.event);
    bool *const changes[] = { &cluster.members[1].warming, &db[0].cordoned,
                              &cluster.members[0].damaged, &cluster.members[0].stalled };
    *changes[_i] = !*changes[_i];
    ck_assert_int_eq(action(), ROLLOUT_SWITCHOVER);
}
END_TEST

static void roll_to_lagging_standby(void)
{
    install(2);
    (void)text_copy(db[0].revision, sizeof(db[0].revision), "old");
    cluster.members[1].replay_ms = REPLAY_LONG_MS;
    ck_assert_int_eq(after(ROLLOUT_HEALTHY_MS).step.action, ROLLOUT_SWITCHOVER);
    cluster.members[1].replay_ms++;
    const struct rollout_decision step = after(0).step;
    ck_assert_int_eq(step.action, ROLLOUT_WAIT);
    ck_assert_str_eq(step.event, "SuccessorLagging");
    members_note_step(&view, &step);
}

START_TEST(a_rollout_waits_for_replay_for_a_limited_time)
{
    roll_to_lagging_standby();
    const struct rollout_decision step = after(REPLAY_ROLLOUT_MS - 1).step;
    ck_assert_int_eq(step.action, ROLLOUT_WAIT);
    members_note_step(&view, &step);
    ck_assert_int_eq(after(1).step.action, ROLLOUT_SWITCHOVER);
    (void)text_copy(db[0].revision, sizeof(db[0].revision), "r");
    ck_assert_int_eq(action(), ROLLOUT_DONE);
    (void)text_copy(db[0].revision, sizeof(db[0].revision), "old");
    ck_assert_int_eq(action(), ROLLOUT_WAIT); /* the next rollout has the whole time again */
}
END_TEST

START_TEST(only_a_sound_primary_that_may_stay_waits_for_replay)
{
    roll_to_lagging_standby();
    bool *const changes[] = { &db[0].cordoned, &cluster.members[0].damaged,
                              &cluster.members[0].stalled };
    *changes[_i] = true;
    ck_assert_int_eq(action(), ROLLOUT_SWITCHOVER);
}
END_TEST

START_TEST(a_deleted_primary_is_held_while_the_replay_time_falls)
{
    install(2);
    terminate(&db[0]);
    cluster.members[1].replay_ms = 90000;
    for (int s = 1; s < 60; s++, cluster.members[1].replay_ms -= 1000)
        ck_assert_ptr_eq(after(1000).stops.held, &db[0]);
    ck_assert_ptr_null(after(1000).stops.held); /* half of the grace period */
}
END_TEST

START_TEST(a_deleted_primary_goes_when_waiting_gains_nothing)
{
    install(2);
    terminate(&db[0]);
    cluster.members[1].replay_ms = 9000;
    ck_assert_ptr_eq(after(REPLAY_PATIENCE_MS - 1).stops.held, &db[0]);
    cluster.members[1].replay_ms = _i == 0 ? 0 : 9000;
    cluster.members[0].stalled = _i == 1;
    cluster.members[0].damaged = _i == 2;
    ck_assert_ptr_null(after(_i == 3).stops.held);
}
END_TEST

START_TEST(nothing_else_waits_for_a_warming_standby)
{
    install(2);
    cluster.members[1].warming = true;
    ck_assert_int_eq(action(), ROLLOUT_DONE);
    view.cordons_known = db[0].cordoned = true;
    ck_assert_ptr_eq(after(0).uncordoned, &db[1]);
    db[0].cordoned = false;
    terminate(&db[0]);
    ck_assert_ptr_null(after(0).stops.held);

    install(3);
    set_roles(2, 0);
    cluster.members[0].warming = cluster.members[1].warming = cluster.paused = true;
    view.replicas = 2;
    terminate(&db[2]);
    ck_assert_int_eq(action(), ROLLOUT_SWITCHOVER);
}
END_TEST

START_TEST(a_rollout_prefers_a_standby_with_the_slots_and_then_a_warm_one)
{
    install(3);
    names_add(&cluster.sync.standbys, db[2].name);
    ck_assert_ptr_eq(rollout_switchover_target(&view, false), &db[1]);
    cluster.members[1].replay_ms = 300;
    ck_assert_ptr_eq(rollout_switchover_target(&view, false), &db[2]);
    cluster.members[1].replay_ms = 0;
    cluster.members[1].warming = true;
    ck_assert_ptr_eq(rollout_switchover_target(&view, false), &db[2]);
    cluster.members[1].warming = false;
    cluster.members[2].warming = true;
    (void)text_copy(cluster.members[1].lacks_slot, LIMIT_NAME, "cdc");
    ck_assert_ptr_eq(rollout_switchover_target(&view, false), &db[2]);
    cluster.members[1].damaged = true;
    (void)text_copy(cluster.members[2].lacks_slot, LIMIT_NAME, "cdc");
    ck_assert_ptr_eq(rollout_switchover_target(&view, false), &db[2]);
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

START_TEST(a_witness_at_zero_is_started_unless_the_cluster_is_being_stopped)
{
    install(2);
    remove_pod(witness);
    view.witness_stopped = true;
    ck_assert_int_eq(after(WITNESS_STOPPED_MS - 1).step.action, ROLLOUT_WAIT);
    ck_assert_int_eq(after(1).step.action, ROLLOUT_CREATE_WITNESS);
    view.replicas = 0;
    ck_assert_int_ne(after(3600000).step.action, ROLLOUT_CREATE_WITNESS);
    view.replicas = 2;
    view.witness_node[0] = '\0'; /* a new controller */
    ck_assert_int_eq(action(), ROLLOUT_CREATE_WITNESS);
}
END_TEST

START_TEST(a_vote_that_etcd_does_not_confirm_delays_a_rollout_for_a_while)
{
    install(2);
    view.revision[0] = 'x';
    names_remove(&view.voters.voting, "db-witness");
    ck_assert_int_eq(after(QUORUM_DOUBT_MS - 1).step.action, ROLLOUT_WAIT);
    ck_assert_int_eq(after(1).step.action, ROLLOUT_DELETE);
}
END_TEST

START_TEST(a_rollout_waits_for_a_rewind)
{
    install(2);
    view.revision[0] = 'n';
    db[1].ready = false;
    names_add(&view.rewinding, "db-1");
    ck_assert_int_eq(after(3600000).step.action, ROLLOUT_WAIT);
    view.rewinding.n = 0;
    ck_assert_int_eq(action(), ROLLOUT_DELETE);
}
END_TEST

START_TEST(only_a_single_instance_loses_its_primary_to_a_rollout)
{
    install(2);
    shrink_to_single_instance();
    ck_assert_int_eq(action(), ROLLOUT_DONE);
    view.revision[0] = 'n';
    ck_assert_int_eq(action(), ROLLOUT_DELETE);
    view.chart_replicas = 2; /* kubectl scale */
    ck_assert_int_eq(action(), ROLLOUT_WAIT);
    view.chart_replicas = 1;
    db[0].cordoned = true;
    ck_assert_int_eq(action(), ROLLOUT_WAIT);
    db[0].cordoned = false;
    names_add(&view.removal.registered, "db-0");
    names_add(&view.removal.registered, "db-1");
    ck_assert_int_eq(action(), ROLLOUT_WAIT);
}
END_TEST

START_TEST(corrected_values_reach_a_single_instance_that_is_not_ready)
{
    install(2);
    shrink_to_single_instance();
    db[0].ready = false;
    db[0].label[0] = 'p';
    ck_assert_int_eq(after(3600000).step.action, ROLLOUT_WAIT);
    view.revision[0] = 'n';
    ck_assert_int_eq(action(), ROLLOUT_DELETE);
    cluster.known = false;
    ck_assert_int_eq(after(3600000).step.action, ROLLOUT_DELETE);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("members");
    TCase *tcase = tcase_create("members");
    tcase_add_loop_test(tcase, the_witness_is_replaced_only_while_both_data_voters_stay, 0, 2);
    tcase_add_loop_test(tcase, a_new_witness_waits_for_its_predecessor_and_the_data_pods, 0, 2);
    tcase_add_loop_test(tcase, a_witness_without_a_vote_makes_room, 0, 2);
    tcase_add_loop_test(tcase, a_rollout_waits_for_the_copy_of_a_slot, 0, 3);
    tcase_add_loop_test(tcase, a_rollout_waits_for_a_warming_standby_only_beside_a_sound_primary, 0,
                        4);
    tcase_add_test(tcase, a_rollout_waits_for_replay_for_a_limited_time);
    tcase_add_loop_test(tcase, only_a_sound_primary_that_may_stay_waits_for_replay, 0, 3);
    tcase_add_test(tcase, a_deleted_primary_is_held_while_the_replay_time_falls);
    tcase_add_loop_test(tcase, a_deleted_primary_goes_when_waiting_gains_nothing, 0, 4);
    tcase_add_test(tcase, nothing_else_waits_for_a_warming_standby);
    tcase_add_test(tcase, a_rollout_prefers_a_standby_with_the_slots_and_then_a_warm_one);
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
    tcase_add_test(tcase, an_asynchronous_scale_in_keeps_the_last_leader);
    tcase_add_test(tcase, a_witness_at_zero_is_started_unless_the_cluster_is_being_stopped);
    tcase_add_test(tcase, a_vote_that_etcd_does_not_confirm_delays_a_rollout_for_a_while);
    tcase_add_test(tcase, a_rollout_waits_for_a_rewind);
    tcase_add_test(tcase, only_a_single_instance_loses_its_primary_to_a_rollout);
    tcase_add_test(tcase, corrected_values_reach_a_single_instance_that_is_not_ready);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
