#include "sidecar/core/rejoin/archive_use.h"

#include <check.h>

#include "base/instant.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

static struct view view;
static struct archive_use use;
static struct archive_facts facts;

static void set_up(void)
{
    view_of_standby(&view);
    use = archive_use_new();
    facts = (struct archive_facts){ .reads_archive = true };
}

static struct archive_effects after(int64_t ms)
{
    view.now.ms += ms;
    return archive_use_update(&use, &facts, &view);
}

static bool exit_is_fatal(void)
{
    facts.exits++;
    return after(100).fatal;
}

START_TEST(wal_is_missing_only_after_the_archive_was_tried)
{
    if (_i == 0)
        archive_use_bypass(&use, view.now);
    facts.has_repository = _i == 1;
    view.pg.standby.wal_missing = true;
    ck_assert(after(1).reload);
    ck_assert(!view.pg.standby.wal_missing && view.pg.standby.archive_skipped);
    ck_assert(!use.access.bypassed && use.access.from_repository == (_i == 1));
    view.pg.standby.wal_missing = true;
    after(1);
    ck_assert(view.pg.standby.wal_missing && !view.pg.standby.archive_skipped);
}
END_TEST

START_TEST(a_bypass_that_did_not_help_is_not_repeated)
{
    facts.stalled_ms = 60000;
    archive_use_bypass(&use, view.now);
    ck_assert(!after(29000).enabled);
    ck_assert(after(1000).enabled);
    ck_assert_int_eq(view.pg.standby.restore_stalled_ms, 0);
    facts.streams = true;
    ck_assert(after(1).keep_timing);
}
END_TEST

START_TEST(a_fatal_command_is_bypassed_and_tried_again)
{
    ck_assert(!exit_is_fatal());
    ck_assert(exit_is_fatal());
    view.pg.standby.wal_missing = true;
    after(1);
    ck_assert(view.pg.standby.archive_fatal && !view.pg.standby.wal_missing);
    ck_assert(after(30000).enabled);
    after(1000);
    ck_assert(view.pg.standby.archive_fatal);
    after(2000);
    ck_assert(!view.pg.standby.archive_fatal);
}
END_TEST

START_TEST(a_stream_ends_a_bypass_only_under_a_primary)
{
    view.dcs.leader_exists = _i == 1;
    view_edit_peer(&view, "b")->member.role = MEMBER_ROLE_REPLICA;
    facts.streams = true;
    ck_assert(!exit_is_fatal());
    ck_assert(exit_is_fatal());
    after(1000);
    ck_assert(use.access.bypassed && view.pg.standby.archive_fatal);
    view.dcs.leader_exists = true;
    view_edit_peer(&view, "b")->member.role = MEMBER_ROLE_PRIMARY;
    ck_assert(after(1).enabled);
    ck_assert(!view.pg.standby.archive_fatal);
}
END_TEST

START_TEST(a_candidate_that_streams_tries_a_fatal_command_again)
{
    view.dcs.leader_exists = false;
    facts.streams = true;
    exit_is_fatal();
    exit_is_fatal();
    facts.replayed++;
    ck_assert(!after(29000).enabled);
    ck_assert(after(1000).enabled);
}
END_TEST

START_TEST(a_candidate_that_streams_reads_the_repository_while_it_is_behind)
{
    view_of_leaderless(&view);
    view.dcs.sync = (struct sync_state){ .exists = false };
    facts.streams = facts.has_repository = true;
    view.dcs.optime = view.pg.position + 1;
    ck_assert(after(1).fetching);
    ck_assert(!after(1).reload && use.access.from_repository);
    view.pg.position++;
    ck_assert(after(1).reload && !use.access.from_repository);
}
END_TEST

START_TEST(a_member_that_needs_a_request_reads_the_repository_only_then)
{
    view_of_leaderless(&view);
    view.tags.nofailover = _i == 1;
    if (_i == 1)
        view.dcs.sync = (struct sync_state){ .exists = false };
    view.dcs.sync.standbys.n = 0;
    facts.has_repository = true;
    view.dcs.optime = view.pg.position + 1;
    ck_assert(!after(1).fetching && !use.access.from_repository);
    view.dcs.failover.exists = true;
    copy_member_name(view.dcs.failover.candidate, view.self);
    ck_assert(after(1).fetching && use.access.from_repository);
}
END_TEST

START_TEST(a_later_timeline_is_read_without_a_request)
{
    view_of_leaderless(&view);
    view.dcs.sync.standbys.n = 0;
    facts.has_repository = true;
    view.dcs.optime = view.pg.position + 2;
    ck_assert(!after(1).fetching);
    view.dcs.history_end = (struct timeline_entry){ view.pg.timeline.tli, view.pg.position + 1 };
    ck_assert(after(1).fetching);
}
END_TEST

/* A member of /sync has returned with an older volume. */
START_TEST(the_first_cycle_with_a_request_enables_the_repository)
{
    view_of_leaderless(&view);
    facts.has_repository = view.dcs.confirmed_exists = true;
    view.dcs.confirmed = view.pg.timeline;
    view.dcs.optime = view.dcs.confirmed_lsn = view.pg.position + 1;
    ck_assert(!after(1).fetching);
    view.dcs.failover.exists = true;
    copy_member_name(view.dcs.failover.candidate, view.self);
    ck_assert(after(1).fetching && view.pg.standby.archive_skipped);
}
END_TEST

START_TEST(an_exit_without_the_command_clears_it)
{
    exit_is_fatal();
    exit_is_fatal();
    ck_assert(!exit_is_fatal());
    ck_assert(!use.access.bypassed && !view.pg.standby.archive_fatal);
}
END_TEST

START_TEST(recovery_learns_only_of_timelines_that_this_cluster_archived)
{
    struct archive_ledger ledger = { .tli = 3 };
    ck_assert_uint_eq(use.access.newest_timeline, 1);
    facts.ledger = &ledger;
    after(1);
    ledger = (struct archive_ledger){ .tli = 4, .history_pending = true };
    after(1);
    ck_assert_uint_eq(use.access.newest_timeline, 3);
}
END_TEST

START_TEST(a_diverged_standby_reads_the_archive_once_it_is_to_be_promoted)
{
    const struct archive_facts none = { 0 };
    struct archive_use fresh = archive_use_new();
    view_of_standby(&view);
    view.memory.replay.stall = REPLAY_STALL_DIVERGED;
    (void)archive_use_update(&fresh, &none, &view);
    ck_assert(fresh.access.diverged);
    view.policy.promoting = true;
    (void)archive_use_update(&fresh, &none, &view);
    ck_assert(!fresh.access.diverged);
}
END_TEST

START_TEST(a_failing_reload_comes_first_only_for_a_while)
{
    const struct archive_facts none = { 0 };
    struct archive_use fresh = archive_use_new();
    view_of_standby(&view);
    view.pg.standby.archive_due = true;
    view.pg.state_since = mono_add(view.now, -4999);
    (void)archive_use_update(&fresh, &none, &view);
    ck_assert(view.pg.standby.reload_first);
    view.pg.state_since = mono_add(view.now, -5000);
    (void)archive_use_update(&fresh, &none, &view);
    ck_assert(!view.pg.standby.reload_first);
}
END_TEST

START_TEST(exits_without_the_archive_are_not_blamed_on_it)
{
    struct archive_use fresh = archive_use_new();
    view_of_stopped(&view);
    for (unsigned exits = 1; exits < 4; exits++)
        ck_assert(
            !archive_use_update(&fresh, &(struct archive_facts){ .exits = exits }, &view).fatal);
}
END_TEST

START_TEST(the_archive_counts_as_skipped_while_the_configuration_is_written)
{
    struct archive_use fresh = { .returning = true };
    view_of_stopped(&view);
    (void)archive_use_update(&fresh, &(struct archive_facts){ .writing_conf = true }, &view);
    ck_assert(view.pg.standby.archive_skipped);
    (void)archive_use_update(&fresh, &(struct archive_facts){ 0 }, &view);
    ck_assert(!view.pg.standby.archive_skipped);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("core/archive_use");
    TCase *tests = tcase_create("all");
    tcase_add_checked_fixture(tests, set_up, NULL);
    tcase_add_loop_test(tests, wal_is_missing_only_after_the_archive_was_tried, 0, 2);
    tcase_add_test(tests, a_bypass_that_did_not_help_is_not_repeated);
    tcase_add_test(tests, a_fatal_command_is_bypassed_and_tried_again);
    tcase_add_loop_test(tests, a_stream_ends_a_bypass_only_under_a_primary, 0, 2);
    tcase_add_test(tests, a_candidate_that_streams_tries_a_fatal_command_again);
    tcase_add_test(tests, a_candidate_that_streams_reads_the_repository_while_it_is_behind);
    tcase_add_loop_test(tests, a_member_that_needs_a_request_reads_the_repository_only_then, 0, 2);
    tcase_add_test(tests, a_later_timeline_is_read_without_a_request);
    tcase_add_test(tests, the_first_cycle_with_a_request_enables_the_repository);
    tcase_add_test(tests, an_exit_without_the_command_clears_it);
    tcase_add_test(tests, recovery_learns_only_of_timelines_that_this_cluster_archived);
    tcase_add_test(tests, a_diverged_standby_reads_the_archive_once_it_is_to_be_promoted);
    tcase_add_test(tests, a_failing_reload_comes_first_only_for_a_while);
    tcase_add_test(tests, exits_without_the_archive_are_not_blamed_on_it);
    tcase_add_test(tests, the_archive_counts_as_skipped_while_the_configuration_is_written);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
