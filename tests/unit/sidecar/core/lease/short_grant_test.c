/* The standby's side of the short lease: N1 and N4. */
#include <check.h>

#include "base/instant.h"
#include "sidecar/core/lease/short_grant.h"
#include "sidecar/core/plan/dcs_step.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

enum { SEED = 500, RECORD = 40 };

static struct view view;

static bool request(enum short_ask ask, int64_t process, int64_t revision, int64_t length_ms)
{
    const struct short_request asked = { ask, process, revision, VIEW_OTHER_LEASE, length_ms };
    bool agrees = short_grant_agrees(&view, SEED, &asked);
    if (agrees)
        short_grant_record(&view.memory.grant, &asked, view.now, "10.0.0.2");
    return agrees;
}

static void grant(void)
{
    view_of_standby(&view);
    view.dcs.holder = (struct lease_holder){
        .exists = true, .lease_id = VIEW_OTHER_LEASE, .name = "b", .mod_revision = RECORD
    };
    ck_assert(request(SHORT_GRANT, SEED, RECORD, 2000));
}

/* A cycle after `ms`. Returns whether it reads etcd again. */
static bool cycle(int64_t ms, unsigned unanswered)
{
    view.now = mono_add(view.now, ms);
    view_edit_peer(&view, "b")->unanswered_probes = unanswered;
    return short_grant_update_memory(&view);
}

/* Until 1,300 ms after the grant, when only time is lacking. */
static void collect_evidence(void)
{
    ck_assert(cycle(600, 1));
    view.dcs.read_at = mono_add(view.now, 1);
    ck_assert(!cycle(100, 2));
    ck_assert(!cycle(600, 8));
    ck_assert(!short_grant_may_release(&view));
}

START_TEST(only_the_named_process_grants_and_no_earlier_revision)
{
    grant();
    ck_assert(request(SHORT_IDENTIFY, 0, 0, 0) && view.memory.grant.revision == RECORD);
    ck_assert(!request(SHORT_GRANT, SEED + 1, RECORD, 2000));
    ck_assert(!request(SHORT_RETURN, SEED + 1, RECORD, 2000));
    ck_assert(!request(SHORT_GRANT, SEED, RECORD - 1, 2000));
    ck_assert(request(SHORT_GRANT, SEED, RECORD + 1, 2000));
    ck_assert(!request(SHORT_GRANT, SEED, RECORD, 2000));
}

START_TEST(the_longest_length_of_a_revision_counts)
{
    grant();
    ck_assert(request(SHORT_GRANT, SEED, RECORD, 5000) && request(SHORT_GRANT, SEED, RECORD, 2000));
    ck_assert_int_eq(short_grant_next_due(&view).ms, view.now.ms + 3500);
    (void)cycle(3500, 0);
    ck_assert_int_eq(short_grant_next_due(&view).ms, view.now.ms + 1500);
    ck_assert(request(SHORT_GRANT, SEED, RECORD + 1, 2000));
    ck_assert_int_eq(short_grant_next_due(&view).ms, view.now.ms + 500);
}

START_TEST(a_lost_leader_is_released_and_never_granted_again)
{
    grant();
    ck_assert(short_grant_is_held_by(&view, view_peer(&view, "b")));
    ck_assert(!short_grant_is_held_by(&view, view_add_peer(&view, "c")));
    collect_evidence();
    (void)cycle(699, 14);
    ck_assert(!short_grant_may_release(&view));
    (void)cycle(1, 15);
    DECIDES(&view, "leader-lost", ACT_RELEASE_LOST);
    PLANS(&view, ACT_RELEASE_LOST, "release lost leader's key");
    ck_assert(mono_is_never(short_grant_next_due(&view)));
    ck_assert(!request(SHORT_GRANT, SEED, RECORD, 2000) &&
              !request(SHORT_RETURN, SEED, RECORD, 2000));

    struct keeper keeper = { .lease = view.lease };
    struct dcs_step op;
    const struct dcs_step_input input = { .step = &(struct step){ .kind = STEP_RELEASE_LOST_KEY },
                                          .view = &view,
                                          .self = "a",
                                          .deadline = MONO_NEVER };
    ck_assert_int_eq(dcs_step_begin(&op, &keeper, &input, NULL), ERR_OK);
    ck_assert(op.txn.n_compares == 4 && op.txn.holder.released && op.txn.holder.crashed);
    ck_assert_str_eq(op.txn.holder.name, "b");
    (void)cycle(100, 0); /* an answer stops further attempts */
    ck_assert_int_eq(dcs_step_begin(&op, &keeper, &input, NULL), ERR_REFUSED);
    ck_assert(request(SHORT_GRANT, SEED, RECORD + 1, 2000));
}

START_TEST(etcd_must_answer_between_the_probes)
{
    grant();
    view.dcs.read_at = mono_add(view.now, 599);
    ck_assert(cycle(600, 1) && cycle(5000, 50));
    view.dcs.read_at = view.now;
    ck_assert(!cycle(100, 51) && !cycle(500, 56) && !short_grant_may_release(&view));
    ck_assert(!cycle(100, 0)); /* an answer restarts all of it */
    ck_assert(cycle(100, 1) && cycle(6000, 60) && !short_grant_may_release(&view));
}

START_TEST(nothing_is_released_without_every_condition)
{
    grant();
    collect_evidence();
    switch (_i) {
    case 0:
        view.dcs.holder.mod_revision++;
        break;
    case 1:
        view.dcs.holder.mod_revision--;
        break;
    case 2:
        view.dcs.holder.lease_id++;
        break;
    case 3:
        view.dcs.sync.quorum = 1;
        break;
    case 4:
        view.dcs.sync.standbys.n = 0;
        break;
    case 5:
        view.dcs.sync.leader[0] = 'c';
        break;
    case 6:
        view.policy.pause = true;
        break;
    case 7:
        view.tags.nofailover = true;
        break;
    case 8:
        view.pg.state = PG_DOWN;
        break;
    case 9:
        view.guard.stop_requested = true;
        break;
    case 10:
        view.lease.id = 0;
        break;
    case 11:
        view.dcs.initialize = 0;
        break;
    case 12:
        view.dcs.leader_exists = false;
        break;
    default:
        ck_assert(request(SHORT_RETURN, SEED, RECORD, 2000));
    }
    (void)cycle(5000, 60);
    ck_assert(!view.memory.grant.closed && !short_grant_may_release(&view));
}

START_TEST(a_returned_revision_is_not_granted_again)
{
    grant();
    ck_assert(request(SHORT_RETURN, SEED, RECORD, 2000) &&
              request(SHORT_RETURN, SEED, RECORD, 2000));
    ck_assert(!request(SHORT_GRANT, SEED, RECORD, 2000));
}

START_TEST(nor_is_one_that_a_restore_brings_back)
{
    grant();
    view.dcs.holder.mod_revision++;
    (void)cycle(1, 0);
    view.dcs.holder.mod_revision--;
    (void)cycle(9000, 0);
    ck_assert(!short_grant_probe_is_due(&view));
    ck_assert(!request(SHORT_GRANT, SEED, RECORD, 2000));
}

START_TEST(a_replaced_etcd_makes_it_another_grantor)
{
    grant();
    view.dcs.same_cluster = false;
    view.dcs.recording = true; /* as after every change of /sync */
    (void)cycle(1, 0);
    ck_assert(request(SHORT_GRANT, SEED, RECORD, 2000));
    view.dcs.recording = false;
    (void)cycle(1, 0);
    (void)cycle(1, 0);
    ck_assert(!request(SHORT_IDENTIFY, 0, 0, 0));
    view.dcs.same_cluster = true;
    ck_assert(!request(SHORT_GRANT, SEED, RECORD, 2000));
    ck_assert(request(SHORT_GRANT, short_grant_process(&view, SEED), 3, 2000));
}

START_TEST(so_does_a_restore_that_only_its_revisions_show)
{
    grant();
    view.dcs.holder.mod_revision--; /* the watch may lag */
    view.dcs.read_at = view.now;
    (void)cycle(100, 0);
    ck_assert(request(SHORT_GRANT, SEED, RECORD, 2000));
    view.dcs.read_at = mono_add(view.now, -1);
    (void)cycle(100, 0);
    ck_assert(!request(SHORT_GRANT, SEED, RECORD, 2000));
    ck_assert(request(SHORT_GRANT, short_grant_process(&view, SEED), RECORD - 1, 2000));
}

START_TEST(probes_of_a_very_short_lease_begin_after_a_quarter)
{
    view_of_standby(&view);
    view.memory.grant =
        (struct short_grant){ .revision = 5, .length_ms = 1000, .heard_at = view.now };
    ck_assert_int_eq(mono_diff(short_grant_next_due(&view), view.now), 250);
}
END_TEST

START_TEST(a_grant_releases_only_its_own_lease_and_for_a_member_that_stays)
{
    view_of_standby(&view);
    view.dcs.holder.mod_revision = 5;
    view.dcs.peers[0].unanswered_probes = 20;
    view.memory.grant = (struct short_grant){ .revision = 5,
                                              .lease_id = VIEW_OTHER_LEASE,
                                              .length_ms = 1000,
                                              .heard_at = mono_add(view.now, -5000),
                                              .closed = true,
                                              .probes_at_reload = 1 };
    ck_assert(short_grant_may_release(&view));
    view.policy.stopped = true;
    ck_assert(!short_grant_may_release(&view));
    view.policy.stopped = false;
    view.dcs.holder.lease_id++;
    ck_assert(!short_grant_may_release(&view));
    view.dcs.holder.lease_id--;
    view.dcs.holder.mod_revision--;
    ck_assert(!short_grant_may_release(&view));
}
END_TEST

START_TEST(only_a_running_standby_that_stays_releases_a_lost_leader)
{
    view_of_standby(&view);
    view.dcs.holder.mod_revision = 5;
    view.dcs.peers[0].unanswered_probes = 20;
    view.memory.grant = (struct short_grant){ .revision = 5,
                                              .lease_id = VIEW_OTHER_LEASE,
                                              .length_ms = 1000,
                                              .heard_at = mono_add(view.now, -5000),
                                              .closed = true,
                                              .probes_at_reload = 1 };
    view.guard.stop_requested = true;
    ck_assert(!short_grant_may_release(&view));
    view.guard.stop_requested = false;
    view.pg.standby.needs_higher_limits = true;
    ck_assert(!short_grant_may_release(&view));
    view.pg.standby.needs_higher_limits = false;
    view.pg.state = PG_STARTING;
    ck_assert(!short_grant_may_release(&view));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("short_grant");
    TCase *tcase = tcase_create("short_grant");
    tcase_add_test(tcase, only_the_named_process_grants_and_no_earlier_revision);
    tcase_add_test(tcase, the_longest_length_of_a_revision_counts);
    tcase_add_test(tcase, a_lost_leader_is_released_and_never_granted_again);
    tcase_add_test(tcase, etcd_must_answer_between_the_probes);
    tcase_add_loop_test(tcase, nothing_is_released_without_every_condition, 0, 14);
    tcase_add_test(tcase, a_returned_revision_is_not_granted_again);
    tcase_add_test(tcase, nor_is_one_that_a_restore_brings_back);
    tcase_add_test(tcase, a_replaced_etcd_makes_it_another_grantor);
    tcase_add_test(tcase, so_does_a_restore_that_only_its_revisions_show);
    tcase_add_test(tcase, probes_of_a_very_short_lease_begin_after_a_quarter);
    tcase_add_test(tcase, a_grant_releases_only_its_own_lease_and_for_a_member_that_stays);
    tcase_add_test(tcase, only_a_running_standby_that_stays_releases_a_lost_leader);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
