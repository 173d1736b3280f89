#include "base/clean.h"
#include "base/clock.h"
#include "base/text.h"
#include "cluster/pooler_json.h"
#include "sidecar/act/lease_keeper.h"
#include "sidecar/act/short_round.h"
#include "sidecar/core/lease/short_lease.h"
#include "tests/unit/support/dcs_node.h"
#include "tests/unit/support/rest_stub.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/until.h"
#include "tests/unit/support/view_stub.h"

static struct loop *loop;
static struct etcd_cluster servers;
static struct dcs_node node;
static struct rest_stub grantor;
static struct short_round *requests;
static struct short_lease *lease;
static struct view view;

static void setup(void)
{
    static struct config config, *current = &config;
    loop = dcs_nodes_start(&servers, 1, &node, NULL);
    dcs_node_wait(&node, dcs_node_ready, 20000);
    ck_assert_int_eq(dcs_node_step(&node, STEP_ACQUIRE_KEY, ""), ERR_OK);
    dcs_node_wait(&node, dcs_node_holds, 20000);
    rest_stub_start(&grantor, loop, "{\"process\":7}");
    lease = &lease_keeper_state(node.keeper)->short_lease;
    requests = short_round_new(&(struct short_round_spec){ loop, node.http, NULL, node.etcd,
                                                           node.cluster, node.keeper, &current });
}

static void teardown(void)
{
    short_round_free(requests);
    rest_stub_stop(&grantor);
    dcs_nodes_stop(&servers, &node, NULL);
}

/* Runs a cycle, in which the guard acknowledges any deadline. True if a short lease is in force. */
static bool cycle(bool exits)
{
    auto_free struct view *stored = dcs_node_view(&node);
    view_of_leader(&view);
    view.now = clock_mono();
    view.lease = *lease_keeper_lease(node.keeper);
    view.dcs.holder = stored->dcs.holder;
    view.policy.short_lease_ms = 2000;
    view.guard.can_halt = true;
    view.guard.halt_revision = lease->halt.revision;
    text_copy(view.dcs.peers[0].member.api_url, sizeof(view.dcs.peers[0].member.api_url),
              grantor.url);
    short_round_update(requests, &view, exits);
    return short_lease_in_force_ms(lease) != 0;
}

START_TEST(a_refused_renewal_ends_the_lease_through_the_holder_record)
{
    WAIT_UNTIL(loop, cycle(false));
    const int64_t granted_for = view.dcs.holder.mod_revision;
    grantor.status = 409;
    WAIT_UNTIL(loop, !cycle(false) && lease->halt.revision == 0 &&
                         view.dcs.holder.mod_revision > granted_for);
}
END_TEST

START_TEST(an_exiting_sidecar_gives_the_lease_up)
{
    WAIT_UNTIL(loop, cycle(false));
    WAIT_UNTIL(loop, !cycle(true) && lease->halt.revision == 0);
}
END_TEST

START_TEST(no_lease_begins_with_a_release_that_has_none)
{
    grantor.status = 501;
    WAIT_UNTIL(loop, !cycle(false) && grantor.asked > 0 && !lease->asking);
    ck_assert_int_eq(lease->spent, 0);
}
END_TEST

START_TEST(no_lease_begins_with_a_silent_standby)
{
    grantor.body = NULL;
    WAIT_UNTIL(loop, !cycle(false) && grantor.asked > 1);
    ck_assert_int_eq(lease->spent, 0);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("sidecar/act/short_round");
    TCase *tests = suite_add_slow(suite, "short_round", 90);
    tcase_add_checked_fixture(tests, setup, teardown);
    tcase_add_test(tests, a_refused_renewal_ends_the_lease_through_the_holder_record);
    tcase_add_test(tests, an_exiting_sidecar_gives_the_lease_up);
    tcase_add_test(tests, no_lease_begins_with_a_release_that_has_none);
    tcase_add_test(tests, no_lease_begins_with_a_silent_standby);
    return suite_run(suite);
}
