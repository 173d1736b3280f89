/* A store that knows no cluster (rules_down.c): made by initdb or a restore, or of data that are there. */
#include <check.h>
#include <stdlib.h>

#include "base/text.h"
#include "sidecar/core/health/alarms.h"
#include "sidecar/core/rules/rules.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

/* Part 6: an empty cluster: whoever wins `initialize`. */
START_TEST(bootstraps)
{
    struct view view;
    view_of_nothing(&view);
    view.upgrade.files.stage = STAGE_KEPT;
    ck_assert(strstr(DECIDES(&view, "bootstrap", ACT_WAIT).reason, "before a major upgrade"));
    view.upgrade.files = (struct upgrade_files){ .system_id = 0 };
    DECIDES(&view, "bootstrap", ACT_BOOTSTRAP);
    /* It is already ours: begun and cut short. */
    view.dcs.initialize_create_revision = 3;
    view.dcs.initialize_lease = VIEW_LEASE;
    DECIDES(&view, "bootstrap", ACT_BOOTSTRAP);
    view.pg.dir = DATA_DIR_STAGED;
    view.pg.system_id = 42;
    DECIDES(&view, "bootstrap", ACT_BOOTSTRAP);
    view.dcs.initialize_lease = VIEW_OTHER_LEASE;
    struct decision decision = DECIDES(&view, "bootstrap", ACT_WAIT);
    SAYS(decision, "another member");
}
END_TEST

START_TEST(an_omission_is_no_request_for_a_new_cluster)
{
    static struct view view;
    static struct alarms alarms;
    view_of_nothing(&view);
    view.origin = ORIGIN_UNREAD;
    ck_assert(!DECIDES(&view, "bootstrap", ACT_WAIT).needs_source);
    view.origin = 0;
    DECIDES(&view, "bootstrap", ACT_BOOTSTRAP);
    view.origin = ORIGIN_SOURCE;
    ck_assert(DECIDES(&view, "bootstrap", ACT_WAIT).needs_source);
    view.origin = ORIGIN_HAD_DATA;
    const struct decision held = DECIDES(&view, "bootstrap", ACT_WAIT);
    alarms_from_view(&alarms, &view, &held);
    ck_assert(alarm_active(&alarms, ALARM_OPERATION_FAILED));
    view.requests.claim = true;
    DECIDES(&view, "bootstrap", ACT_BOOTSTRAP);
    view.requests.claim = false;
    view.pg.dir = DATA_DIR_STAGED;
    DECIDES(&view, "bootstrap", ACT_BOOTSTRAP);
}
END_TEST

/* E4: an empty node makes no cluster beside somebody's data, nor before everybody has said that there are
 * none; a person can say it for one that is silent. */
START_TEST(never_bootstraps_beside_data)
{
    struct view view;
    view_of_nothing(&view);
    struct peer *b = view_add_peer(&view, "b");
    b->member.state = MEMBER_STOPPED;
    b->member.role = MEMBER_ROLE_DEMOTED;
    struct decision decision = DECIDES(&view, "bootstrap", ACT_WAIT);
    SAYS(decision, "b has a data directory");
    b->has_key = false; /* what is left of a member that is gone says nothing of data */
    DECIDES(&view, "bootstrap", ACT_BOOTSTRAP);
    b->has_key = true;
    b->member.role = MEMBER_ROLE_UNINITIALIZED;
    DECIDES(&view, "bootstrap", ACT_BOOTSTRAP);
    ck_assert(text_copy(view.dcs.with_data, LIMIT_NAME, "c"));
    decision = DECIDES(&view, "bootstrap", ACT_WAIT);
    SAYS(decision, "c has a data directory");
    view.requests.claim = true;
    DECIDES(&view, "bootstrap", ACT_WAIT);
    view.dcs.with_data[0] = '\0';
    ck_assert(text_copy(view.dcs.unreported, LIMIT_NAME, "c"));
    DECIDES(&view, "bootstrap", ACT_BOOTSTRAP);
    view.requests.claim = false;
    decision = DECIDES(&view, "bootstrap", ACT_WAIT);
    SAYS(decision, "waiting for c");
    /* Begun already: everybody had said so. */
    view.dcs.initialize_create_revision = 3;
    view.dcs.initialize_lease = VIEW_LEASE;
    DECIDES(&view, "bootstrap", ACT_BOOTSTRAP);
}
END_TEST

static void data_without_cluster(struct view *view)
{
    view_of_nothing(view);
    view->pg = (struct pg_view){ .dir = DATA_DIR_VALID,
                                 .system_id = 42,
                                 .down.was_primary = true,
                                 .timeline = { .tli = 1 },
                                 .position = VIEW_LSN };
}

/* Patroni compatibility: data that ended as a primary's are the cluster's where the store knows
 * none; afterwards the race is as any other. */
START_TEST(claims)
{
    struct view view;
    data_without_cluster(&view);
    DECIDES(&view, "claim", ACT_CLAIM);
    view.pg.in_recovery = true; /* a copy of a primary's disk, prepared as a standby */
    DECIDES(&view, "start-standby", ACT_START_STANDBY);
    view.pg.in_recovery = false;
    /* Nothing is started meanwhile: the trace of the primary would be gone. */
    view.dcs.same_cluster = false;
    view.dcs.recording = true;
    DECIDES(&view, "claim", ACT_WAIT);
    view.dcs.same_cluster = true;
    view.dcs.recording = false;
    view.dcs.initialize_create_revision = 3;
    view.dcs.initialize_lease = VIEW_OTHER_LEASE;
    struct decision decision = DECIDES(&view, "claim", ACT_WAIT);
    SAYS(decision, "another member");
    view.dcs.initialize_lease = VIEW_LEASE; /* of our own bootstrap, before the data came */
    DECIDES(&view, "claim", ACT_CLAIM);
    view.dcs.initialize = 42;
    DECIDES(&view, "start-standby", ACT_START_STANDBY);
    view.dcs.initialize = 43;
    DECIDES(&view, "foreign-system", ACT_WAIT);
}
END_TEST

/* S6: of two that were primary one has missed a takeover, and nothing here tells which. */
START_TEST(claims_not_beside_another_primary)
{
    struct view view;
    data_without_cluster(&view);
    struct peer *b = view_add_peer(&view, "b");
    b->member.role = MEMBER_ROLE_REPLICA;
    DECIDES(&view, "claim", ACT_CLAIM);
    b->member.role = MEMBER_ROLE_DEMOTED;
    struct decision decision = DECIDES(&view, "claim", ACT_WAIT);
    SAYS(decision, "and b last ran as primary");
    view.requests.claim = true;
    DECIDES(&view, "claim", ACT_CLAIM);
    view.requests.claim = false;
    b->has_key = false; /* it is not there to say so */
    DECIDES(&view, "claim", ACT_CLAIM);
}
END_TEST

/* L7: a key that has vanished is given up first, whoever accepted this etcd. */
START_TEST(claims_not_as_holder)
{
    struct view view;
    struct decision decision = { .action = ACT_WAIT };
    data_without_cluster(&view);
    view.requests.claim = true;
    DECIDES(&view, "claim", ACT_CLAIM);
    view.lease.owns_key = true;
    DECIDES(&view, "key-vanished", ACT_ABANDON);
    ck_assert(!rule_initialize_from_local_data(
        &view, &decision)); /* whatever stands before it in the list */
}
END_TEST

/* A standby's data may lack commits, and an etcd that the volume does not know may be the wrong one. */
START_TEST(claims_for_a_person)
{
    struct view view;
    data_without_cluster(&view);
    view.pg.down.was_primary = false;
    DECIDES(&view, "start-standby", ACT_START_STANDBY);
    view.requests.claim = true;
    struct decision decision = DECIDES(&view, "claim", ACT_CLAIM);
    SAYS(decision, "an administrator");
    view.dcs.same_cluster = false; /* S6 */
    DECIDES(&view, "start-standby", ACT_START_STANDBY);
    view.accept_restored = true;
    DECIDES(&view, "claim", ACT_CLAIM);
    view_of_leaderless(&view);
    view.dcs.initialize = 0;
    view.dcs.initialize_create_revision = 0;
    decision = DECIDES(&view, "race", ACT_WAIT);
    SAYS(decision, "pgvigilctl accept");
    ck_assert(decision.race_blocked);
    view.requests.claim = true;
    DECIDES(&view, "claim", ACT_CLAIM);
}
END_TEST

/* Never a second cluster: whatever the store knows of a first one forbids it. */
START_TEST(never_bootstraps)
{
    struct view view;
    view_of_nothing(&view);
    switch (_i) {
    case 0:
        view.policy.may_bootstrap = false;
        break;
    case 1:
        view.dcs.sync.exists = true;
        break;
    case 2:
        view.dcs.config_mod_revision = 3;
        break;
    case 3:
        view.lease.id = 0;
        break;
    case 4:
        view.dcs.same_cluster = false;
        break; /* S6 */
    case 5:
        view.dcs.initialize_create_revision = 3;
        view.dcs.initialize = 42;
        break;
    default:
        ck_abort();
    }
    DECIDES(&view, "empty-waits", ACT_WAIT);
}
END_TEST

START_TEST(never_bootstraps_beside_a_leader_or_in_pause)
{
    struct view view;
    view_of_stopped(&view);
    view.pg.dir = DATA_DIR_EMPTY;
    DECIDES(&view, "clone", ACT_CLONE);
    view_of_nothing(&view);
    view.policy.pause = view.requests.restart = true;
    DECIDES(&view, "pause", ACT_WAIT);
}
END_TEST

/* S6: until a person accepts it. */
START_TEST(bootstraps_in_an_accepted_dcs)
{
    struct view view;
    view_of_nothing(&view);
    view.dcs.same_cluster = false;
    view.accept_restored = true;
    DECIDES(&view, "bootstrap", ACT_BOOTSTRAP);
}
END_TEST

/* A crash between writing the system id and the rename: the same node finishes (L7 for the key). */
START_TEST(finishes_its_own_initdb)
{
    struct view view;
    view_of_nothing(&view);
    view.dcs.initialize_create_revision = 3;
    view.dcs.initialize = 42;
    view.pg.dir = DATA_DIR_STAGED;
    view.pg.system_id = 42;
    struct decision decision = DECIDES(&view, "bootstrap", ACT_BOOTSTRAP);
    SAYS(decision, "interrupted bootstrap");
    view.dcs.holder = (struct lease_holder){ .exists = true, .lease_id = VIEW_OTHER_LEASE };
    DECIDES(&view, "empty-waits", ACT_WAIT);
    view.dcs.holder.lease_gone = true;
    DECIDES(&view, "bootstrap", ACT_BOOTSTRAP);
    view.dcs.holder.fencing_suspended = true; /* L8: it may run without a lease */
    DECIDES(&view, "empty-waits", ACT_WAIT);
    view.dcs.holder.fencing_suspended = false;
    view.pg.system_id = 43;
    DECIDES(&view, "empty-waits", ACT_WAIT);
}
END_TEST

/* A restore to a point in time goes on to that point: as a standby it would pass it, or be promoted before. */
START_TEST(finishes_its_own_restore)
{
    struct view view;
    view_of_nothing(&view);
    view.dcs.initialize_create_revision = 3;
    view.dcs.initialize = 42;
    view.pg = (struct pg_view){ .dir = DATA_DIR_VALID, .system_id = 42, .down.restoring = true };
    DECIDES(&view, "bootstrap", ACT_BOOTSTRAP);
    view.dcs.config_mod_revision = 3; /* an administrator wrote it first */
    DECIDES(&view, "bootstrap", ACT_BOOTSTRAP);
    /* The holding under which it began has not ended yet, or its key is still there. */
    view.dcs.holder = (struct lease_holder){ .exists = true, .lease_id = VIEW_OTHER_LEASE };
    struct decision decision = DECIDES(&view, "start-standby", ACT_WAIT);
    SAYS(decision, "previous leader lease");
    view.dcs.leader_exists = true;
    ck_assert(text_copy(view.dcs.leader, LIMIT_NAME, view.self));
    DECIDES(&view, "start-standby", ACT_WAIT);
    view.dcs.leader_exists = false;
    view.dcs.holder.lease_gone = true;
    DECIDES(&view, "bootstrap", ACT_BOOTSTRAP);
    /* An etcd that was made anew meanwhile. */
    view.dcs.initialize_create_revision = 0;
    view.dcs.initialize = 0;
    decision = DECIDES(&view, "start-standby", ACT_WAIT);
    SAYS(decision, "pgvigilctl accept");
    view.requests.claim = true;
    DECIDES(&view, "claim", ACT_CLAIM);
    view.dcs.initialize_create_revision = 3;
    view.dcs.initialize = 42;
    view.pg.down.restoring = false;
    DECIDES(&view, "start-standby", ACT_START_STANDBY);
    view_of_lost_postmaster(&view);
    view_edit_peer(&view, "b")->member.state = MEMBER_STOPPED;
    view.pg.down.was_primary = false;
    view.pg.down.restoring = true;
    DECIDES(&view, "restart-in-place", ACT_START_PRIMARY);
}
END_TEST

/* Once another one leads, the target is no longer this member's business: it becomes a standby. */
START_TEST(a_cut_restore_follows_a_leader)
{
    struct view view;
    view_of_stopped(&view);
    view.pg.down.restoring = true;
    struct decision decision = DECIDES(&view, "start-standby", ACT_START_STANDBY);
    ck_assert_str_eq(decision.peer, "b");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("core/rules_new_cluster");
    TCase *tests = tcase_create("rules");
    tcase_add_test(tests, an_omission_is_no_request_for_a_new_cluster);
    tcase_add_test(tests, bootstraps);
    tcase_add_test(tests, never_bootstraps_beside_data);
    tcase_add_test(tests, claims);
    tcase_add_test(tests, claims_not_beside_another_primary);
    tcase_add_test(tests, claims_not_as_holder);
    tcase_add_test(tests, claims_for_a_person);
    tcase_add_loop_test(tests, never_bootstraps, 0, 6);
    tcase_add_test(tests, never_bootstraps_beside_a_leader_or_in_pause);
    tcase_add_test(tests, bootstraps_in_an_accepted_dcs);
    tcase_add_test(tests, finishes_its_own_initdb);
    tcase_add_test(tests, finishes_its_own_restore);
    tcase_add_test(tests, a_cut_restore_follows_a_leader);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
