/* S6: the state file against the etcd in the view. */
#include "sidecar/core/election/record.h"

#include <check.h>
#include <stdio.h>
#include <string.h>

#include "base/text.h"
#include "sidecar/core/health/replay_stall.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

enum { CLUSTER = 5, REVISION = 40 };

static struct view view;
static struct record record;

/* A standby whose file knows this etcd, and its only peer b. */
static void set_up(void)
{
    static struct dcs_memory file;
    view_of_standby(&view);
    (void)text_copy(view_edit_peer(&view, "b")->member.api_url, LIMIT_URL, "http://b");
    file = (struct dcs_memory){ true, CLUSTER, REVISION };
    known_members_add(&file.members, "b", "http://b");
    memset(&record, 0, sizeof(record));
    state_record_loaded(&record, &file);
}

static bool judge(uint64_t cluster_id, int64_t sync_revision)
{
    return state_record_check_etcd_identity(&record, &view,
                                            (struct dcs_identity){ cluster_id, sync_revision });
}

static void add_peer(const char *name, const char *url)
{
    (void)text_copy(view_add_peer(&view, name)->member.api_url, LIMIT_URL, url);
}

START_TEST(the_same_etcd_needs_no_write)
{
    ck_assert(!judge(CLUSTER, REVISION));
    ck_assert(view.dcs.same_cluster && !view.dcs.recording);
    view.dcs.loaded = false;
    ck_assert(!judge(CLUSTER, REVISION));
    ck_assert(!view.dcs.same_cluster && !view.dcs.recording);
}
END_TEST

START_TEST(a_new_sidecar_knows_a_stall_that_only_a_leader_shows)
{
    view.dcs.sync = (struct sync_state){ .exists = false };
    view.memory.replay = (struct replay_memory){
        .stall = _i == 0 ? REPLAY_STALL_DIVERGED : REPLAY_STALL_NO_WAL,
        .stalled_at = VIEW_LSN,
        .left_behind = _i == 1,
    };
    ck_assert(judge(CLUSTER, REVISION));
    state_record_write_ended(&record, view.now, true);
    view.pg.position = VIEW_LSN - 64; /* of a stopped server */
    view.memory.replay.stalled_at -= _i == 0 ? 64 : 0;
    ck_assert(!judge(CLUSTER, REVISION));
    view.memory.replay = (struct replay_memory){ .stall = REPLAY_STALL_NONE };
    state_record_recall_refusals(&record, &view);
    ck_assert(replay_blocks_promotion(&view) && !judge(CLUSTER, REVISION));
    ck_assert_int_ne(view.memory.replay.stall, REPLAY_STALL_DIVERGED);
    view.pg.standby.replayed = view.pg.position = VIEW_LSN + 64;
    replay_update_stall(&view);
    ck_assert(!replay_blocks_promotion(&view) && judge(CLUSTER, REVISION));
    ck_assert_uint_eq(record.writing.stalled_at, LSN_NONE);
}
END_TEST

START_TEST(a_disputed_divergence_is_not_stored)
{
    view.memory.replay = (struct replay_memory){ .stall = REPLAY_STALL_DIVERGED,
                                                 .stalled_at = VIEW_LSN,
                                                 .disputed = true };
    ck_assert(!judge(CLUSTER, REVISION));
}
END_TEST

START_TEST(a_new_sidecar_knows_that_nobody_has_led_since_a_pause)
{
    view.memory.pause.leaderless = true;
    ck_assert(judge(CLUSTER, REVISION));
    state_record_write_ended(&record, view.now, true);
    view.memory.pause.leaderless = false;
    state_record_recall_refusals(&record, &view);
    ck_assert(view.memory.pause.leaderless && !judge(CLUSTER, REVISION));
}
END_TEST

START_TEST(a_newer_sync_counts_once_it_is_written)
{
    ck_assert(judge(CLUSTER, REVISION + 1));
    ck_assert_int_eq(record.writing.sync_revision, REVISION + 1);
    ck_assert(!judge(CLUSTER, REVISION + 1)); /* one write at a time */
    ck_assert(!view.dcs.same_cluster && view.dcs.recording);
    state_record_write_ended(&record, view.now, true);
    ck_assert(!judge(CLUSTER, REVISION + 1));
    ck_assert(view.dcs.same_cluster && !view.dcs.recording);
}
END_TEST

START_TEST(only_the_leader_stays_fit_while_recording)
{
    (void)text_copy(view.dcs.leader, LIMIT_NAME, view.self);
    judge(CLUSTER, REVISION + 1);
    ck_assert(view.dcs.same_cluster && !view.dcs.recording);
    view.dcs.leader_exists = false;
    judge(CLUSTER, REVISION + 1);
    ck_assert(!view.dcs.same_cluster && view.dcs.recording);
}
END_TEST

/* _i 0: another cluster ID; 1: a lower revision. */
START_TEST(another_etcd_must_be_accepted)
{
    uint64_t id = _i == 0 ? CLUSTER + 1 : CLUSTER;
    int64_t revision = REVISION - _i;
    ck_assert(!judge(id, revision));
    ck_assert(view_distrusts_dcs(&view));
    view.accept_restored = true;
    ck_assert(judge(id, revision));
    state_record_write_ended(&record, view.now, true);
    judge(id, revision);
    ck_assert(view.dcs.same_cluster && !view.accept_restored);
    judge(id + 1, revision);
    ck_assert(view_distrusts_dcs(&view));
}
END_TEST

START_TEST(a_new_volume_records_any_etcd)
{
    memset(&record, 0, sizeof(record));
    ck_assert(!judge(CLUSTER, REVISION)); /* not before the file was read */
    ck_assert(view.dcs.recording);
    state_record_loaded(&record, &(struct dcs_memory){ .exists = false });
    ck_assert(judge(CLUSTER, REVISION));
    ck_assert(record.writing.exists);
    ck_assert_uint_eq(record.writing.etcd_cluster_id, CLUSTER);
}
END_TEST

START_TEST(an_unreadable_file_trusts_no_etcd)
{
    state_record_loaded(&record, NULL);
    ck_assert(!judge(CLUSTER, REVISION));
    ck_assert(view_distrusts_dcs(&view));
}
END_TEST

START_TEST(a_failed_write_is_retried_after_a_second)
{
    ck_assert(judge(CLUSTER, REVISION + 1));
    state_record_write_ended(&record, view.now, false);
    ck_assert(state_record_write_is_failing(&record));
    view.now = mono_add(view.now, 999);
    ck_assert(!judge(CLUSTER, REVISION + 1));
    ck_assert(view.dcs.recording);
    view.now = mono_add(view.now, 1);
    ck_assert(judge(CLUSTER, REVISION + 1));
    state_record_write_ended(&record, view.now, true);
    ck_assert(!state_record_write_is_failing(&record));
}
END_TEST

START_TEST(a_new_member_is_written_down)
{
    add_peer("no-url", "");
    add_peer("no-key", "http://no-key");
    view_edit_peer(&view, "no-key")->has_key = false;
    ck_assert(!judge(CLUSTER, REVISION));
    known_members_add(&record.known.members, "away", "http://away");
    add_peer("c", "http://c");
    ck_assert(judge(CLUSTER, REVISION));
    ck_assert(view.dcs.same_cluster);
    ck_assert_uint_eq(record.writing.members.n, 3);
    ck_assert(!judge(CLUSTER, REVISION));
}
END_TEST

START_TEST(a_full_list_is_rewritten_only_for_a_new_url)
{
    for (int i = 0; record.known.members.n < LIMIT_MEMBERS; i++) {
        char name[LIMIT_NAME];
        (void)snprintf(name, sizeof(name), "m%d", i);
        known_members_add(&record.known.members, name, name);
    }
    add_peer("c", "http://c");
    ck_assert(!judge(CLUSTER, REVISION));
    add_peer("m0", "http://moved");
    ck_assert(judge(CLUSTER, REVISION));
}
END_TEST

START_TEST(a_newer_sync_drops_members_that_cannot_lead)
{
    known_members_add(&record.known.members, "gone", "http://gone");
    known_members_add(&record.known.members, "in-sync", "http://in-sync");
    known_members_add(&record.known.members, "in-failsafe", "http://in-failsafe");
    names_add(&view.dcs.sync.standbys, "in-sync");
    names_add(&view.dcs.failsafe, "in-failsafe");
    ck_assert(judge(CLUSTER, REVISION + 1));
    const struct known_members *members = &record.writing.members;
    ck_assert_uint_eq(members->n, 3);
    ck_assert_str_eq(members->member[1].name, "in-sync");
    ck_assert_str_eq(members->member[2].name, "in-failsafe");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("core/record");
    TCase *tests = tcase_create("record");
    tcase_add_checked_fixture(tests, set_up, NULL);
    tcase_add_test(tests, the_same_etcd_needs_no_write);
    tcase_add_test(tests, a_disputed_divergence_is_not_stored);
    tcase_add_test(tests, a_new_sidecar_knows_that_nobody_has_led_since_a_pause);
    tcase_add_loop_test(tests, a_new_sidecar_knows_a_stall_that_only_a_leader_shows, 0, 2);
    tcase_add_test(tests, a_newer_sync_counts_once_it_is_written);
    tcase_add_test(tests, only_the_leader_stays_fit_while_recording);
    tcase_add_loop_test(tests, another_etcd_must_be_accepted, 0, 2);
    tcase_add_test(tests, a_new_volume_records_any_etcd);
    tcase_add_test(tests, an_unreadable_file_trusts_no_etcd);
    tcase_add_test(tests, a_failed_write_is_retried_after_a_second);
    tcase_add_test(tests, a_new_member_is_written_down);
    tcase_add_test(tests, a_full_list_is_rewritten_only_for_a_new_url);
    tcase_add_test(tests, a_newer_sync_drops_members_that_cannot_lead);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
