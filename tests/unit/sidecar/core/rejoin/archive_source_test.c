/* When the archive is a standby's only source of WAL. */
#include <string.h>

#include "sidecar/core/rejoin/archive_use.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

static struct view view;
static struct archive_use use;
static struct archive_facts facts;

static void setup(void)
{
    view_of_leaderless(&view);
    view.pg.state = PG_STARTING;
    use = archive_use_new();
    facts = (struct archive_facts){ .reads_archive = true };
}

static struct archive_effects update(void)
{
    return archive_use_update(&use, &facts, &view);
}

static bool fatal_command_stays_off(void)
{
    use = archive_use_new();
    for (facts.exits = 1; !update().fatal; facts.exits++)
        ck_assert_uint_lt(facts.exits, 10);
    view.now.ms += 200000;
    update();
    return use.access.bypassed;
}

START_TEST(a_fatal_command_returns_if_nothing_else_has_wal)
{
    ck_assert(fatal_command_stays_off());
    view.tags.nostream = true;
    ck_assert(!fatal_command_stays_off());
    view.tags.nostream = false;
    view.policy.standby_cluster = true;
    ck_assert(!fatal_command_stays_off());
    view.policy.promoting = true;
    ck_assert(fatal_command_stays_off());
    view.policy.remote_streams = true;
    ck_assert(fatal_command_stays_off() && update().keep_timing);
    view.pg.in_backup = true;
    ck_assert(!fatal_command_stays_off());
    view.dcs.leader_exists = true;
    ck_assert(fatal_command_stays_off());
    view.pg.standby.wal_missing = true;
    view.now.ms += 200000;
    ck_assert(update().enabled);
}
END_TEST

START_TEST(a_restored_backup_reads_the_repository_until_it_streams)
{
    facts.has_repository = view.policy.clone_without_leader = true;
    ck_assert(!update().fetching);
    facts.backup_label = view.dcs.leader_exists = true;
    ck_assert(!update().fetching);
    view.dcs.leader_exists = false;
    view.pg.state = PG_UP;
    ck_assert(!update().fetching);
    view.pg.state = PG_STARTING;
    ck_assert(update().fetching);
    view.pg.state = PG_UP;
    facts.streams = true;
    ck_assert(update().reload && !use.access.from_repository);
}
END_TEST

START_TEST(a_new_timeline_is_followed_once_its_history_is_archived)
{
    static struct archive_ledger ledger;
    ledger = (struct archive_ledger){ .tli = 2 };
    facts.ledger = &ledger;
    facts.has_repository = view.tags.nostream = true;
    ck_assert(update().fetching);
    ck_assert(!update().reload);
    ledger = (struct archive_ledger){ .tli = 3, .history_pending = true };
    ck_assert(!update().reload && use.access.newest_timeline == 2);
    ledger.history_pending = false;
    ck_assert(update().reload && use.access.newest_timeline == 3);
}
END_TEST

START_TEST(a_promotion_does_not_meet_a_fatal_command_again)
{
    view.pg.state = PG_UP;
    ck_assert(!fatal_command_stays_off());
    view.lease.owns_key = true;
    ck_assert(fatal_command_stays_off());
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("archive_source");
    TCase *tests = tcase_create("archive_source");
    tcase_add_checked_fixture(tests, setup, NULL);
    tcase_add_test(tests, a_fatal_command_returns_if_nothing_else_has_wal);
    tcase_add_test(tests, a_restored_backup_reads_the_repository_until_it_streams);
    tcase_add_test(tests, a_new_timeline_is_followed_once_its_history_is_archived);
    tcase_add_test(tests, a_promotion_does_not_meet_a_fatal_command_again);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
