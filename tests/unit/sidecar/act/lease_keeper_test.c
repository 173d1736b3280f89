#include "sidecar/act/lease_keeper.h"

#include <check.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "../../support/dcs_node.h"
#include "base/clock.h"
#include "etcd/lease.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/until.h"
#include "json/json.h"

static struct loop *loop;
static struct etcd_cluster servers;
static struct dcs_node node;

static void setup_servers(int n)
{
    loop = dcs_nodes_start(&servers, n, &node, NULL);
}

static void setup(void)
{
    setup_servers(1);
}

static void setup_three(void)
{
    setup_servers(3);
}

/* An etcd whose floor of a lease (1.5 election timeouts) is above our ttl. */
static void setup_slow(void)
{
    static const char *const slow[] = { "--heartbeat-interval=300", "--election-timeout=3000",
                                        NULL };
    json_setup();
    http_setup();
    loop = loop_new();
    etcd_cluster_start(&servers, loop, 1, slow);
    dcs_node_start(&node, &servers, "a", DCS_NODES_TTL_MS);
}

static void teardown(void)
{
    dcs_nodes_stop(&servers, &node, NULL);
}

static void take(void)
{
    ck_assert_msg(dcs_node_step(&node, STEP_ACQUIRE_KEY, "") == ERR_OK, "%s", node.error);
    dcs_node_wait(&node, dcs_node_holds, 2000);
}

static bool holds_no_more(struct dcs_node *who)
{
    return !dcs_node_holds(who);
}

static bool counts_the_shorter(struct dcs_node *who)
{
    return lease_keeper_lease(who->keeper)->ttl_ms == DCS_NODES_TTL_MS;
}

static bool told_thrice(struct dcs_node *who)
{
    return who->deadlines >= 3;
}

/* L1: a renewal holds until its sending + ttl and no longer. L3: each that counts moves the guard's
 * deadline to that less the margin. */
START_TEST(a_renewal_counts)
{
    take();
    const struct lease *lease = lease_keeper_lease(node.keeper);
    ck_assert_int_le(lease->held_until.ms, clock_mono().ms + DCS_NODES_TTL_MS);
    ck_assert_int_eq(node.deadline.ms,
                     lease->held_until.ms - lease_fence_margin_ms(DCS_NODES_TTL_MS, false));
    ck_assert_int_eq(node.deadline_lease, lease->id);
    int64_t before_ms = lease->held_until.ms;
    dcs_node_wait(&node, told_thrice, 10000);
    ck_assert_int_gt(lease->held_until.ms, before_ms);
    ck_assert_int_eq(lease_keeper_stats(node.keeper)->last, LEASE_CONFIRMED);
}
END_TEST

/* A guard has forgotten its deadline with its child: it is told again at once, without a renewal, and
 * never of what is over. */
START_TEST(the_guard_is_told_again)
{
    take();
    etcd_server_signal(&servers, 0, SIGSTOP);
    run_for(loop, 200); /* what had been answered already */
    const struct mono told = node.deadline;
    int times = node.deadlines;
    ck_assert_int_eq(dcs_node_step(&node, STEP_GUARD_DEADLINE, ""), ERR_OK);
    ck_assert_int_eq(node.deadlines, times + 1);
    ck_assert_int_eq(node.deadline.ms, told.ms);
    dcs_node_wait(&node, holds_no_more, DCS_NODES_TTL_MS + 500);
    ck_assert_int_eq(dcs_node_step(&node, STEP_GUARD_DEADLINE, ""), ERR_OK);
    ck_assert_int_eq(node.deadlines, times + 1);
    etcd_server_signal(&servers, 0, SIGCONT);
}
END_TEST

/* L1: an etcd that does not answer renews nothing; the lease ends by itself, and what is answered
 * after its end does not count. */
START_TEST(a_stopped_etcd_renews_nothing)
{
    take();
    etcd_server_signal(&servers, 0, SIGSTOP);
    run_for(loop, 200); /* what had been answered already */
    int64_t until_ms = lease_keeper_lease(node.keeper)->held_until.ms;
    dcs_node_wait(&node, holds_no_more, DCS_NODES_TTL_MS + 500);
    ck_assert_int_eq(lease_keeper_lease(node.keeper)->held_until.ms, until_ms);
    etcd_server_signal(&servers, 0, SIGCONT);
    run_for(loop, 1500);
    ck_assert(!dcs_node_holds(&node));
}
END_TEST

static bool not_owned(struct dcs_node *who)
{
    return !lease_keeper_lease(who->keeper)->owns_key;
}

static bool another_lease(struct dcs_node *who)
{
    const struct lease *lease = lease_keeper_lease(who->keeper);
    return lease->id != 0 && lease->id != who->deadline_lease;
}

static void on_lease(void *arg, const struct etcd_lease_result *result)
{
    ck_assert_msg(result->outcome.code == ERR_OK, "%s", result->outcome.error);
    *(bool *)arg = true;
}

/* A lease that was revoked behind our back takes the key with it: it does not hold from the next
 * renewal on, and another one is granted. */
START_TEST(a_revoked_lease_is_noticed)
{
    take();
    bool done = false;
    struct etcd_options how = { .timeout_ms = 2000, .endpoint = ETCD_ANY };
    struct etcd_call *call =
        etcd_lease_revoke(node.etcd, lease_keeper_lease(node.keeper)->id, how, on_lease, &done);
    run_until(loop, &done, 2000);
    etcd_call_free(call);
    dcs_node_wait(&node, not_owned, DCS_NODES_TTL_MS / 2);
    ck_assert(!dcs_node_holds(&node));
    dcs_node_wait(&node, another_lease, DCS_NODES_TTL_MS);
}
END_TEST

/* L7: the lease is not the key. A key that was deleted by hand is lost although the lease lives,
 * and the lease stays ours. */
START_TEST(a_deleted_key_is_noticed)
{
    take();
    int64_t id = lease_keeper_lease(node.keeper)->id;
    dcs_node_put(&node, "/service/t/leader", NULL);
    dcs_node_wait(&node, not_owned, DCS_NODES_TTL_MS / 2);
    run_for(loop, DCS_NODES_TTL_MS);
    ck_assert_int_eq(lease_keeper_lease(node.keeper)->id, id);
}
END_TEST

/* Part 3: "when it has no answer after ttl/8, a second sequence starts on another endpoint": one of
 * three members that stands still costs nothing. */
START_TEST(a_second_endpoint_takes_over)
{
    take();
    for (int server = 0; server < 3; server++) {
        etcd_server_signal(&servers, server, SIGSTOP);
        struct mono end = mono_add(clock_mono(), DCS_NODES_TTL_MS);
        while (mono_before(clock_mono(), end)) {
            run_for(loop, 20);
            ck_assert_msg(dcs_node_holds(&node), "lost while m%d stood still", server);
        }
        /* Nor does it hold up whoever asks whichever endpoint is the present one. */
        ck_assert_int_ne(etcd_endpoint_current(node.etcd),
                         etcd_endpoint_find(node.etcd, servers.servers[server].url));
        /* Not thawed: etcd 3.5.16's former raft leader then revokes leases that live. */
        etcd_server_kill(&servers, server);
        etcd_server_start(&servers, server);
        etcd_server_wait(&servers, node.etcd, server);
        run_for(loop, DCS_NODES_TTL_MS);
    }
}
END_TEST

/* S7: the position goes along with the renewal. */
START_TEST(a_renewal_publishes_the_confirmed_position)
{
    take();
    ck_assert_int_eq(dcs_node_step(&node, STEP_WRITE_SYNC, ""), ERR_OK);
    node.confirmed = "{\"timeline\":1,\"history\":[],\"lsn\":4711}";
    WAIT_UNTIL(loop, cluster_value(node.cluster, "pgvigil/confirmed") != NULL);
    ck_assert_str_eq(cluster_value(node.cluster, "pgvigil/confirmed"), node.confirmed);
    struct view *view = dcs_node_view(&node);
    ck_assert(view->dcs.confirmed_exists);
    ck_assert_uint_eq(view->dcs.confirmed_lsn, 4711);
    free(view);
    ck_assert(dcs_node_holds(&node));
}
END_TEST

/* Part 2: "renewal stops when neither a cycle nor a local probe has completed for stall_limit, so
 * that a dead head never holds the key for ever". */
START_TEST(a_stalled_process_is_not_renewed)
{
    take();
    node.stalls = true; /* stall_limit is 1 s there */
    run_for(loop, 2500);
    ck_assert(lease_keeper_stats(node.keeper)->stalled);
    dcs_node_wait(&node, holds_no_more, DCS_NODES_TTL_MS + 500);
}
END_TEST

/* G1: while the tree may still run and no guard says otherwise, nothing is renewed. */
START_TEST(a_suspended_lease_runs_out)
{
    take();
    lease_keeper_suspend_renewal(node.keeper, true);
    int64_t until_ms = lease_keeper_lease(node.keeper)->held_until.ms;
    dcs_node_wait(&node, holds_no_more, DCS_NODES_TTL_MS + 500);
    ck_assert_int_eq(lease_keeper_lease(node.keeper)->held_until.ms, until_ms);
}
END_TEST

static void wait_for_length(int64_t ttl_ms)
{
    struct mono end = mono_add(clock_mono(), 10000);
    int64_t former = lease_keeper_lease(node.keeper)->id;
    while (lease_keeper_lease(node.keeper)->ttl_ms != ttl_ms ||
           lease_keeper_lease(node.keeper)->id == former) {
        run_for(loop, 10);
        ck_assert_msg(dcs_node_holds(&node), "a gap");
        ck_assert_msg(mono_before(clock_mono(), end), "the ttl does not change");
    }
}

static void check_moved(void)
{
    const struct lease *lease = lease_keeper_lease(node.keeper);
    struct view *view = dcs_node_view(&node);
    ck_assert_int_eq(view->dcs.leader_lease, lease->id);
    ck_assert_int_eq(view->dcs.leader_create_revision, lease->create_revision);
    ck_assert_int_eq(view->dcs.leader_mod_revision, lease->mod_revision);
    ck_assert_int_eq(view->dcs.holder.lease_id, lease->id);
    ck_assert(!view->dcs.holder.released);
    free(view);
}

/* I1: etcd may end a lease early. Who finds the key gone waits for as long as the last trace says. */
static void check_trace(void)
{
    struct view *view = dcs_node_view(&node);
    ck_assert_int_le(node.deadline.ms, clock_mono().ms + view->dcs.renewed_ttl_ms);
    free(view);
}

/* A ttl that changes moves the leader's key to another lease without a gap, and the guard's
 * deadline never lies beyond the end of the lease that the key has (L3). */
START_TEST(a_new_ttl_moves_the_key)
{
    take();
    lease_keeper_set_ttl(node.keeper, 2 * DCS_NODES_TTL_MS);
    wait_for_length(2 * DCS_NODES_TTL_MS);
    check_moved();
    run_for(loop, 2000);
    ck_assert(dcs_node_holds(&node));
    ck_assert_int_eq(node.deadline_lease, lease_keeper_lease(node.keeper)->id);
    ck_assert_int_gt(node.deadline.ms, clock_mono().ms + DCS_NODES_TTL_MS);

    lease_keeper_set_ttl(node.keeper, DCS_NODES_TTL_MS);
    lease_keeper_set_ttl(node.keeper,
                         2 * DCS_NODES_TTL_MS); /* and back, before anything happened */
    lease_keeper_set_ttl(node.keeper, DCS_NODES_TTL_MS);
    int64_t told_ms = node.deadline.ms;
    int64_t former = lease_keeper_lease(node.keeper)->id;
    ck_assert_int_eq(node.deadline_lease, former);
    struct mono end = mono_add(clock_mono(), 10000);
    while (lease_keeper_lease(node.keeper)->id == former) {
        run_for(loop, 5);
        told_ms = told_ms > node.deadline.ms ? told_ms : node.deadline.ms;
        check_trace();
        ck_assert_msg(dcs_node_holds(&node), "a gap");
        ck_assert(mono_before(clock_mono(), end));
    }
    ck_assert_int_le(told_ms, clock_mono().ms + DCS_NODES_TTL_MS);
    check_moved();
    run_for(loop, 1500);
    ck_assert(dcs_node_holds(&node));
    ck_assert_int_eq(node.deadline_lease, lease_keeper_lease(node.keeper)->id);
    ck_assert(!node.cookie_behind); /* L7: at no time could a new process not adopt */
}
END_TEST

/* A ttl that comes back while the key still has the lease of that length: it counts once a trace has told it. */
START_TEST(a_ttl_that_comes_back)
{
    lease_keeper_set_ttl(node.keeper, 2 * DCS_NODES_TTL_MS);
    dcs_node_wait(&node, another_lease, 2000);
    take();
    lease_keeper_set_ttl(node.keeper, DCS_NODES_TTL_MS);
    dcs_node_wait(&node, counts_the_shorter, DCS_NODES_TTL_MS);
    lease_keeper_set_ttl(node.keeper, 2 * DCS_NODES_TTL_MS);
    struct mono end = mono_add(clock_mono(), 2 * DCS_NODES_TTL_MS);
    while (mono_before(clock_mono(), end)) {
        run_for(loop, 5);
        check_trace();
        ck_assert(dcs_node_holds(&node));
    }
}
END_TEST

/* L6: a round whose members were told more than the traces say since ttl was lowered. */
START_TEST(a_promise_counts_for_the_present_ttl)
{
    take();
    lease_keeper_failsafe_acked(node.keeper, clock_mono(), 4 * DCS_NODES_TTL_MS);
    ck_assert_int_le(lease_keeper_lease(node.keeper)->held_until.ms,
                     clock_mono().ms + DCS_NODES_TTL_MS);
}
END_TEST

static bool proved_without_key(struct dcs_node *who)
{
    const struct lease *lease = lease_keeper_lease(who->keeper);
    return !lease->owns_key && lease->proof.ttl_ms != 0;
}

/* L6: the key has vanished; a renewal before it is taken anew ends no way round the lease. */
START_TEST(a_lost_key_leaves_the_promises)
{
    take();
    lease_keeper_failsafe_acked(node.keeper, clock_mono(), DCS_NODES_TTL_MS);
    dcs_node_put(&node, "/service/t/leader", NULL);
    dcs_node_wait(&node, proved_without_key, 2 * DCS_NODES_TTL_MS);
    ck_assert_int_eq(lease_keeper_failsafe_ttl_ms(node.keeper), DCS_NODES_TTL_MS);
}
END_TEST

static void on_length(void *arg, const struct etcd_lease_result *result)
{
    ck_assert_msg(result->outcome.code == ERR_OK, "%s", result->outcome.error);
    *(int64_t *)arg = result->granted_s;
}

/* What etcd has granted to us. */
static int64_t granted_s(const struct dcs_node *who)
{
    int64_t granted = 0;
    struct etcd_options how = { .timeout_ms = 2000, .endpoint = ETCD_ANY };
    struct etcd_call *call = etcd_lease_time_to_live(who->etcd, lease_keeper_lease(who->keeper)->id,
                                                     how, on_length, &granted);
    struct mono end = mono_add(clock_mono(), 2000);
    while (granted == 0 && mono_before(clock_mono(), end))
        run_for(loop, 5);
    etcd_call_free(call);
    return granted;
}

/* The settings of the store are read while a lease is asked for by those of the file. */
START_TEST(a_ttl_that_changes_before_the_grant)
{
    struct dcs_node late;
    dcs_node_start(&late, &servers, "late", 3 * DCS_NODES_TTL_MS);
    lease_keeper_set_ttl(late.keeper, DCS_NODES_TTL_MS);
    dcs_node_wait(&late, dcs_node_ready, 2000);
    ck_assert_int_eq(granted_s(&late), DCS_NODES_TTL_MS / 1000);
    dcs_node_stop(&late);
}
END_TEST

/* Part 3: "where etcd grants more than was asked the lease is used and counts for the ttl only". */
START_TEST(a_ttl_below_the_floor_counts)
{
    dcs_node_wait(&node, dcs_node_ready, 20000);
    ck_assert_int_gt(granted_s(&node), DCS_NODES_TTL_MS / 1000);
    int64_t first = lease_keeper_lease(node.keeper)->id;
    run_for(loop, DCS_NODES_TTL_MS); /* it is not asked for again and again */
    ck_assert_int_eq(lease_keeper_lease(node.keeper)->id, first);
    take();
    ck_assert_int_le(lease_keeper_lease(node.keeper)->held_until.ms,
                     clock_mono().ms + DCS_NODES_TTL_MS);
    lease_keeper_set_ttl(node.keeper, 4 * DCS_NODES_TTL_MS);
    wait_for_length(4 * DCS_NODES_TTL_MS);
    lease_keeper_set_ttl(node.keeper, DCS_NODES_TTL_MS);
    wait_for_length(DCS_NODES_TTL_MS);
    int64_t moved = lease_keeper_lease(node.keeper)->id;
    run_for(loop, DCS_NODES_TTL_MS);
    ck_assert_int_eq(lease_keeper_lease(node.keeper)->id, moved);
    ck_assert(dcs_node_holds(&node));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("lease_keeper");
    TCase *quick = tcase_create("one etcd");
    tcase_set_timeout(quick, 60);
    tcase_add_checked_fixture(quick, setup, teardown);
    tcase_add_test(quick, a_renewal_counts);
    tcase_add_test(quick, the_guard_is_told_again);
    tcase_add_test(quick, a_ttl_that_changes_before_the_grant);
    tcase_add_test(quick, a_promise_counts_for_the_present_ttl);
    tcase_add_test(quick, a_renewal_publishes_the_confirmed_position);
    suite_add_tcase(suite, quick);
    TCase *one = suite_add_slow(suite, "one etcd, seconds each", 60);
    tcase_add_checked_fixture(one, setup, teardown);
    tcase_add_test(one, a_stopped_etcd_renews_nothing);
    tcase_add_test(one, a_revoked_lease_is_noticed);
    tcase_add_test(one, a_deleted_key_is_noticed);
    tcase_add_test(one, a_stalled_process_is_not_renewed);
    tcase_add_test(one, a_suspended_lease_runs_out);
    tcase_add_test(one, a_new_ttl_moves_the_key);
    tcase_add_test(one, a_ttl_that_comes_back);
    tcase_add_test(one, a_lost_key_leaves_the_promises);
    TCase *three = suite_add_slow(suite, "three etcds", 60);
    tcase_add_checked_fixture(three, setup_three, teardown);
    tcase_add_test(three, a_second_endpoint_takes_over);
    TCase *slow = suite_add_slow(suite, "an etcd that is too slow", 60);
    tcase_add_checked_fixture(slow, setup_slow, teardown);
    tcase_add_test(slow, a_ttl_below_the_floor_counts);
    return suite_run(suite);
}
