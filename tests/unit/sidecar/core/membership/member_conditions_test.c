#include <string.h>

#include "base/instant.h"
#include "base/text.h"
#include "cluster/pooler_json.h"
#include "sidecar/core/membership/member_core.h"
#include "sidecar/core/membership/member_rules.h"
#include "tests/unit/support/member_views.h"
#include "tests/unit/support/suite.h"

START_TEST(an_unknown_action_has_a_name)
{
    ck_assert_str_eq(member_action_name(MEMBER_ACTION_MAX), "?");
}
END_TEST

START_TEST(a_version_needs_two_small_numbers)
{
    ck_assert_int_eq(member_series_parse("3.99.1"), 399);
    ck_assert_int_eq(member_series_parse("100.1"), 0);
    ck_assert_int_eq(member_series_parse("3"), 0);
    ck_assert_int_eq(member_series_parse("3.100"), 0);
}
END_TEST

START_TEST(an_entry_belongs_to_a_member_by_its_url_or_else_its_name)
{
    struct member_view view = formed_view(FOUNDER);
    struct member_listed *entry = &view.list.members[STANDBY];
    set_url(entry->peer_url, "former");
    ck_assert(member_entry_of_peer(&view, &view.peers[STANDBY]) == entry);
    text_copy(entry->name, sizeof(entry->name), "stranger");
    ck_assert_ptr_null(member_peer_of_entry(&view, entry));
}
END_TEST

START_TEST(an_etcd_without_an_id_is_not_the_raft_leader)
{
    struct member_view view = formed_view(FOUNDER);
    view.me.id = view.me.leader = 0;
    ck_assert(!member_is_raft_leader(&view));
}
END_TEST

START_TEST(a_newer_generation_needs_data_or_a_running_etcd)
{
    struct member_view view = formed_view(FOUNDER);
    lose(&view, STANDBY);
    view.peers[STANDBY].status.generation = 7;
    ck_assert_ptr_null(member_with_newer_generation(&view));
    view.peers[STANDBY].status.running = true;
    ck_assert_ptr_nonnull(member_with_newer_generation(&view));
}
END_TEST

START_TEST(the_markers_generation_holds_during_an_election)
{
    struct member_view view = formed_view(STANDBY);
    view.me.leader = 0;
    view.peers[STANDBY].status.generation = 7;
    ck_assert_int_eq(member_generation(&view), 7);
}
END_TEST

START_TEST(any_trace_of_a_cluster_makes_the_founder_join)
{
    struct member_view view = empty_view(FOUNDER);
    ck_assert(!member_wants_to_join(&view));
    view.peers[STANDBY].status.running = true;
    ck_assert(member_wants_to_join(&view));
    view.peers[STANDBY].status = (struct member_peer_status){ .marker = true };
    ck_assert(member_wants_to_join(&view));
}
END_TEST

START_TEST(no_marker_is_written_without_a_cluster_id)
{
    struct member_view view = formed_view(STANDBY);
    view.me.cluster_id = 0;
    expect(&view, "calm", MEMBER_WAIT);
}
END_TEST

START_TEST(a_lost_quorum_is_explained_for_one_member_and_for_long_names)
{
    struct member_view view = formed_view(FOUNDER);
    view.me.leader = 0;
    for (size_t at = STANDBY; at < N; at++) {
        view.peers[at].answered = false;
        memset(view.peers[at].name, 'x', LIMIT_NAME - 1);
    }
    ck_assert_ptr_nonnull(strstr(member_decide(&view).reason, "recover-quorum"));
    view.n = 1;
    ck_assert_ptr_nonnull(strstr(member_decide(&view).reason, "singleInstance=false"));
}
END_TEST

START_TEST(an_unconfigured_learner_is_not_promoted)
{
    struct member_view view = formed_view(FOUNDER);
    view.list.members[WITNESS].learner = true;
    expect(&view, "promote", MEMBER_PROMOTE);
    view.n--;
    expect(&view, "calm", MEMBER_WAIT);
}
END_TEST

START_TEST(a_voter_that_never_started_is_not_removed_as_a_failed_learner)
{
    struct member_view view = formed_view(FOUNDER);
    lose(&view, WITNESS);
    view.peers[WITNESS].status.tries = MEMBER_TRIES;
    view.list.members[WITNESS].name[0] = '\0';
    expect(&view, "calm", MEMBER_WAIT);
    view.list.members[WITNESS].learner = true;
    expect(&view, "again", MEMBER_REMOVE);
}
END_TEST

START_TEST(every_started_entry_must_agree_to_a_removal)
{
    struct member_view view = formed_view(FOUNDER);
    struct member_decision decision;
    lose(&view, STANDBY);
    unheard(&view, FOUNDER, STANDBY, MEMBER_SILENCE_MS);
    unheard(&view, WITNESS, STANDBY, MEMBER_SILENCE_MS);
    expect(&view, "replace", MEMBER_REMOVE);
    ck_assert(!member_rule_replacement_blocked(&view, &decision));
    view.peers[WITNESS].status.voter = view.peers[WITNESS].status.running = false;
    expect(&view, "replace-waits", MEMBER_WAIT);
    view.list.members[WITNESS].learner = true;
    expect(&view, "replace", MEMBER_REMOVE);
    view.n--;
    expect(&view, "replace-waits", MEMBER_WAIT);
    view.list.members[WITNESS].name[0] = '\0';
    expect(&view, "replace", MEMBER_REMOVE);
}
END_TEST

START_TEST(the_raft_leader_never_removes_its_own_entry)
{
    struct member_view view = formed_view(FOUNDER);
    struct member_decision decision;
    lose(&view, STANDBY);
    view.me.id = view.me.leader = view.list.members[STANDBY].id;
    ck_assert(!member_rule_replace_emptied_member(&view, &decision));
    ck_assert(!member_rule_replacement_blocked(&view, &decision));
}
END_TEST

START_TEST(only_a_listed_voter_updates_its_url)
{
    struct member_view view = formed_view(WITNESS);
    struct member_decision decision;
    set_url(view.peers[WITNESS].peer_url, "moved");
    ck_assert(member_rule_update_peer_url(&view, &decision));
    view.me.learner = true;
    ck_assert(!member_rule_update_peer_url(&view, &decision));
    view.me.learner = false;
    view.list.members[WITNESS].name[0] = '\0';
    ck_assert(!member_rule_update_peer_url(&view, &decision));
    view.list.n--;
    ck_assert(!member_rule_update_peer_url(&view, &decision));
}
END_TEST

START_TEST(a_missing_guard_is_reported_after_a_while_or_an_error)
{
    struct member_view view = empty_view(FOUNDER);
    view.guard.connected = false;
    ck_assert(!member_decide(&view).is_warning);
    view.guard.disconnected_ms = 3000;
    ck_assert(member_decide(&view).is_warning);
    view.guard.disconnected_ms = 0;
    text_copy(view.guard.last_error, sizeof(view.guard.last_error), "no socket");
    ck_assert_ptr_nonnull(strstr(member_decide(&view).reason, ": no socket"));
}
END_TEST

START_TEST(a_sole_member_rebuilds_without_polling)
{
    struct member_view view = formed_view(FOUNDER);
    view.request = MEMBER_REQUEST_REBUILD;
    view.just_started = true;
    expect(&view, "recover", MEMBER_WAIT);
    view.n = 1;
    expect(&view, "recover", MEMBER_END);
}
END_TEST

START_TEST(an_exiting_etcd_is_awaited)
{
    struct member_view view = formed_view(FOUNDER);
    view.guard.running = false;
    expect(&view, "ending", MEMBER_WAIT);
}
END_TEST

START_TEST(the_guards_error_is_passed_on)
{
    struct member_view view = empty_view(FOUNDER);
    text_copy(view.guard.last_error, sizeof(view.guard.last_error), "no such file");
    view.guard.program_known = false;
    ck_assert_ptr_nonnull(strstr(member_decide(&view).reason, ": no such file"));
    view.guard.program_known = true;
    view.guard.failures = 3;
    view.guard.start_at = mono_add(view.now, 1);
    ck_assert_ptr_nonnull(strstr(member_decide(&view).reason, ": no such file"));
}
END_TEST

START_TEST(a_rebuild_fails_when_etcd_exits_with_its_data)
{
    struct member_view view = empty_view(FOUNDER);
    view.peers[FOUNDER].status.data = true;
    view.peers[FOUNDER].status.requested = 7;
    ck_assert(!member_rebuild_failed(&view));
    view.guard.data_failures = 1;
    ck_assert(member_rebuild_failed(&view));
    ck_assert_ptr_nonnull(strstr(member_decide(&view).reason, "--force"));
}
END_TEST

START_TEST(data_that_a_later_etcd_has_written_is_not_corrupt)
{
    struct member_view view = formed_view(STANDBY);
    view.guard.alive = view.me.answers = false;
    view.guard.failures = view.guard.data_failures = MEMBER_DATA_FAILURES_MAX;
    view.guard.series = 305;
    expect(&view, "spoilt", MEMBER_SET_ASIDE);
    view.peers[FOUNDER].series = 306;
    expect(&view, "restart", MEMBER_START);
}
END_TEST

START_TEST(the_first_two_silent_members_are_named)
{
    struct member_view view = empty_view(FOUNDER);
    view.peers[STANDBY].answered = view.peers[WITNESS].answered = false;
    text_copy(view.peers[view.n].name, sizeof(view.peers[view.n].name), "fourth");
    view.n++;
    ck_assert_ptr_nonnull(strstr(member_decide(&view).reason, "http://w:8008"));
    ck_assert_ptr_null(strstr(member_decide(&view).reason, "fourth"));
}
END_TEST

START_TEST(a_running_etcd_without_data_prevents_a_bootstrap)
{
    struct member_view view = empty_view(FOUNDER);
    view.peers[STANDBY].status.running = true;
    expect(&view, "ask", MEMBER_WAIT);
}
END_TEST

START_TEST(a_quorum_means_that_not_all_data_is_lost)
{
    struct member_view view = empty_view(STANDBY);
    view.peers[STANDBY].status.pgdata = true;
    expect(&view, "nothing-left", MEMBER_WAIT);
    list_member(&view, FOUNDER, true, false);
    expect(&view, "ask", MEMBER_WAIT);
}
END_TEST

START_TEST(a_join_needs_a_marker_of_exactly_this_cluster)
{
    struct member_view view = empty_view(STANDBY);
    struct member_peer_status *own = &view.peers[STANDBY].status;
    const struct member_peer_status marked = { .marker = true, .cluster_id = CLUSTER };
    view.tried_id = list_member(&view, STANDBY, false, true)->id;
    view.markers_complete = true;
    *own = marked;
    expect(&view, "join", MEMBER_JOIN);
    own->member_id = 1;
    expect(&view, "join", MEMBER_WRITE_JOIN_MARKER);
    *own = marked;
    own->requested = 1;
    expect(&view, "join", MEMBER_WRITE_JOIN_MARKER);
    *own = marked;
    own->cluster_id = 0;
    expect(&view, "join", MEMBER_WRITE_JOIN_MARKER);
    own->marker = false;
    expect(&view, "join", MEMBER_WRITE_JOIN_MARKER);
    *own = marked;
    view.markers_complete = false;
    expect(&view, "join", MEMBER_WRITE_JOIN_MARKER);
    own->tries = MEMBER_TRIES;
    expect(&view, "join", MEMBER_WAIT);
}
END_TEST

START_TEST(own_data_decides_the_scheme_without_a_current_list)
{
    struct member_view view = formed_view(STANDBY);
    view.tls.negotiates = true;
    member_tls_set_schemes(&view);
    ck_assert(!member_url_is_secure(view.peers[STANDBY].peer_url));
    view.list.current = false;
    member_tls_set_schemes(&view);
    ck_assert(member_url_is_secure(view.peers[STANDBY].peer_url));
    view.list.n = 0;
    view.tls.data_plain = true;
    member_tls_set_schemes(&view);
    ck_assert(!member_url_is_secure(view.peers[STANDBY].peer_url));
}
END_TEST

START_TEST(a_stopped_etcd_accepts_no_plaintext)
{
    struct member_view view = formed_view(STANDBY);
    view.tls.negotiates = true;
    ck_assert(member_tls_accepts_plaintext(&view));
    view.guard.alive = false;
    ck_assert(!member_tls_accepts_plaintext(&view));
}
END_TEST

START_TEST(tls_is_complete_when_a_current_list_has_only_https)
{
    struct member_view view = formed_view(STANDBY);
    ck_assert(!member_tls_is_complete(&view));
    for (size_t at = 0; at < N; at++)
        member_url_set_scheme(view.list.members[at].peer_url, true);
    view.peers[WITNESS].status.plaintext = true;
    view.peers[WITNESS].answered = false;
    ck_assert(member_tls_is_complete(&view));
    view.list.current = false;
    ck_assert(!member_tls_is_complete(&view));
}
END_TEST

START_TEST(a_switch_to_tls_needs_the_list_to_match_the_members)
{
    struct member_view view = formed_view(FOUNDER);
    view.tls = (struct member_tls){ .may_switch = true, .listens = MEMBER_LISTENS_BOTH };
    view.n = 1;
    expect(&view, "calm", MEMBER_WAIT);
    view.list.n = 1;
    expect(&view, "tls-url", MEMBER_SECURE);
}
END_TEST

START_TEST(learners_and_strangers_do_not_make_a_vote_spare)
{
    struct member_view view = formed_view(FOUNDER);
    ck_assert_int_eq(member_vote_need(&view), MEMBER_VOTE_SPARE);
    view.list.members[WITNESS].learner = true;
    ck_assert_int_eq(member_vote_need(&view), MEMBER_VOTE_NEEDED);
    view.list.members[WITNESS].learner = false;
    view.n--;
    ck_assert_int_eq(member_vote_need(&view), MEMBER_VOTE_NEEDED);
    view.list.members[WITNESS].name[0] = '\0';
    ck_assert_int_eq(member_vote_need(&view), MEMBER_VOTE_NEEDED);
}
END_TEST

START_TEST(raft_leadership_goes_to_the_first_fit_member)
{
    struct member_view view = formed_view(FOUNDER);
    view.we_lead_postgres = true;
    view.peers[WITNESS].status.witness = false;
    ck_assert_uint_eq(member_decide(&view).target, view.list.members[STANDBY].id);
    for (size_t at = 0; at < N; at++)
        view.peers[at].flushes.was_slow = true;
    ck_assert_uint_eq(member_decide(&view).target, view.list.members[STANDBY].id);
    view.peers[STANDBY].flushes.slow = true;
    ck_assert_uint_eq(member_decide(&view).target, view.list.members[WITNESS].id);
}
END_TEST

/* The standby leads PostgreSQL and looks; the raft leader's disk is slow. */
static struct member_view slow_leader_view(void)
{
    struct member_view view = formed_view(STANDBY);
    view.holds_leader_key = view.may_move_off_slow = true;
    for (size_t at = 0; at < N; at++)
        view.peers[at].flushes = (struct member_flushes){ .current = true, .worst_ms = 1 };
    view.peers[FOUNDER].flushes =
        (struct member_flushes){ .current = true, .leads = true, .slow = true, .worst_ms = 900 };
    return view;
}

START_TEST(a_slow_raft_leader_is_replaced_by_a_voter_that_was_never_slow)
{
    struct member_view view = slow_leader_view();
    const uint64_t own = view.me.id, witness = view.list.members[WITNESS].id;
    ck_assert_uint_eq(member_decide(&view).target, witness);
    view.peers[WITNESS].status.witness = false;
    ck_assert_uint_eq(member_decide(&view).target, witness);
    view.peers[WITNESS].flushes.was_slow = true;
    ck_assert_uint_eq(member_decide(&view).target, own);
    view = slow_leader_view();
    view.peers[WITNESS].answered = false;
    ck_assert_uint_eq(member_decide(&view).target, own);
    view = slow_leader_view();
    view.peers[WITNESS].status.voter = false;
    ck_assert_uint_eq(member_decide(&view).target, own);
    view = slow_leader_view();
    view.list.members[WITNESS].learner = true;
    ck_assert_uint_eq(member_decide(&view).target, own);
    view = slow_leader_view();
    view.n--;
    ck_assert_uint_eq(member_decide(&view).target, own);
}
END_TEST

START_TEST(routine_defragmentation_leaves_a_full_or_unlisted_etcd_alone)
{
    struct member_view view = formed_view(FOUNDER);
    struct member_decision decision;
    view.may_defrag = true;
    for (size_t at = 0; at < N; at++)
        view.list.members[at].healthy = true;
    view.list.members[FOUNDER].db_bytes = 200 << 20;
    ck_assert(member_rule_defrag(&view, &decision));
    view.me.no_space = true;
    ck_assert(!member_rule_defrag(&view, &decision));
    view.me.no_space = false;
    view.list.members[FOUNDER].db_bytes = 0;
    view.me.id = view.me.leader = 1;
    ck_assert(!member_rule_defrag(&view, &decision));
}
END_TEST

START_TEST(the_space_alarm_stays_while_a_member_is_unhealthy)
{
    struct member_view view = formed_view(FOUNDER);
    view.me.no_space = true;
    expect(&view, "no-space", MEMBER_WAIT);
    for (size_t at = 0; at < N; at++)
        view.list.members[at].healthy = true;
    expect(&view, "disarm", MEMBER_DISARM);
}
END_TEST

START_TEST(a_marker_without_the_cluster_id_is_written_again)
{
    struct member_view view = formed_view(STANDBY);
    view.peers[STANDBY].status.cluster_id = 0;
    expect(&view, "remember", MEMBER_WRITE_MARKER);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("core/member_conditions");
    TCase *tests = tcase_create("member_conditions");
    tcase_add_test(tests, an_unknown_action_has_a_name);
    tcase_add_test(tests, a_version_needs_two_small_numbers);
    tcase_add_test(tests, an_entry_belongs_to_a_member_by_its_url_or_else_its_name);
    tcase_add_test(tests, an_etcd_without_an_id_is_not_the_raft_leader);
    tcase_add_test(tests, a_newer_generation_needs_data_or_a_running_etcd);
    tcase_add_test(tests, the_markers_generation_holds_during_an_election);
    tcase_add_test(tests, any_trace_of_a_cluster_makes_the_founder_join);
    tcase_add_test(tests, no_marker_is_written_without_a_cluster_id);
    tcase_add_test(tests, a_lost_quorum_is_explained_for_one_member_and_for_long_names);
    tcase_add_test(tests, an_unconfigured_learner_is_not_promoted);
    tcase_add_test(tests, a_voter_that_never_started_is_not_removed_as_a_failed_learner);
    tcase_add_test(tests, every_started_entry_must_agree_to_a_removal);
    tcase_add_test(tests, the_raft_leader_never_removes_its_own_entry);
    tcase_add_test(tests, only_a_listed_voter_updates_its_url);
    tcase_add_test(tests, a_missing_guard_is_reported_after_a_while_or_an_error);
    tcase_add_test(tests, a_sole_member_rebuilds_without_polling);
    tcase_add_test(tests, an_exiting_etcd_is_awaited);
    tcase_add_test(tests, the_guards_error_is_passed_on);
    tcase_add_test(tests, a_rebuild_fails_when_etcd_exits_with_its_data);
    tcase_add_test(tests, data_that_a_later_etcd_has_written_is_not_corrupt);
    tcase_add_test(tests, the_first_two_silent_members_are_named);
    tcase_add_test(tests, a_running_etcd_without_data_prevents_a_bootstrap);
    tcase_add_test(tests, a_quorum_means_that_not_all_data_is_lost);
    tcase_add_test(tests, a_join_needs_a_marker_of_exactly_this_cluster);
    tcase_add_test(tests, own_data_decides_the_scheme_without_a_current_list);
    tcase_add_test(tests, a_stopped_etcd_accepts_no_plaintext);
    tcase_add_test(tests, tls_is_complete_when_a_current_list_has_only_https);
    tcase_add_test(tests, a_switch_to_tls_needs_the_list_to_match_the_members);
    tcase_add_test(tests, learners_and_strangers_do_not_make_a_vote_spare);
    tcase_add_test(tests, raft_leadership_goes_to_the_first_fit_member);
    tcase_add_test(tests, a_slow_raft_leader_is_replaced_by_a_voter_that_was_never_slow);
    tcase_add_test(tests, routine_defragmentation_leaves_a_full_or_unlisted_etcd_alone);
    tcase_add_test(tests, the_space_alarm_stays_while_a_member_is_unhealthy);
    tcase_add_test(tests, a_marker_without_the_cluster_id_is_written_again);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
