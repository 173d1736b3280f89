#include "controller/core/replacement.h"

#include <check.h>

#include "base/text.h"
#include "controller/core/quorum.h"
#include "tests/unit/controller/core/members_fixture.h"
#include "tests/unit/support/suite.h"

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

START_TEST(the_last_primary_keeps_a_claim_that_somebody_else_has_deleted)
{
    install_with_claims(2);
    stop_standby_for_replacement();
    standby_claims[CLAIM_DATA].deleting = true;
    (void)text_copy(cluster.last_leader, LIMIT_NAME, "db-1");
    ck_assert_int_eq(action(), ROLLOUT_WAIT);
    (void)text_copy(cluster.last_leader, LIMIT_NAME, "db-0");
    ck_assert(replaces(REPLACEMENT_UNPROTECT_CLAIM));
}
END_TEST

START_TEST(the_member_that_keeps_a_restores_original_is_replaced_only_after_the_finish)
{
    install_with_claims(2);
    standby_claims[CLAIM_DATA].replace = true;
    cluster.upgrade.restored = (struct last_restore){ .id = 7, .keeper = "db-0" };
    ck_assert(replaces(REPLACEMENT_HOLD_POD));
    cluster.upgrade.restored = (struct last_restore){ .id = 7, .keeper = "db-1" };
    ck_assert(replaces(REPLACEMENT_REFUSE));
    cluster.upgrade.restored.finished = 7;
    ck_assert(replaces(REPLACEMENT_HOLD_POD));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("replacement");
    TCase *tcase = tcase_create("replacement");
    tcase_add_test(tcase, the_standby_is_replaced_before_the_primary_switches_over);
    tcase_add_loop_test(tcase, a_replacement_does_not_begin_in_doubt, 0, DOUBTS + 3);
    tcase_add_loop_test(tcase, a_stopped_member_keeps_its_claims_in_doubt, 0, DOUBTS + 2);
    tcase_add_test(tcase, the_etcd_claim_is_kept_if_another_voter_is_lost);
    tcase_add_test(tcase, a_new_claim_keeps_the_automatic_growth_that_it_needs);
    tcase_add_test(tcase, a_broken_member_is_replaced_unless_it_may_have_something_to_lose);
    tcase_add_loop_test(tcase, a_request_does_not_last_for_ever, 0, 2);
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
    tcase_add_test(tcase, the_last_primary_keeps_a_claim_that_somebody_else_has_deleted);
    tcase_add_test(tcase,
                   the_member_that_keeps_a_restores_original_is_replaced_only_after_the_finish);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
