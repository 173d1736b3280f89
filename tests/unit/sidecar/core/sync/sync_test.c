/* The synchronous set: who stays, who joins. */
#include "sidecar/core/sync/sync.h"

#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "base/text.h"
#include "cluster/pooler_json.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

static void gone(struct view *view, int64_t for_ms)
{
    view->pg.n_walsenders = 0;
    view_edit_peer(view, "b")->walsender_gone = mono_add(view->now, -for_ms);
}

static void expect_leaves(const struct view *view, const char *words)
{
    char why[LIMIT_REASON];
    struct names keep = sync_standbys_to_keep(view, why);
    ck_assert_uint_eq(keep.n, 0);
    ck_assert_msg(strstr(why, words) != NULL, "%s", why);
}

static void expect_stays(const struct view *view)
{
    char why[LIMIT_REASON];
    struct names keep = sync_standbys_to_keep(view, why);
    ck_assert(names_equal(&keep, &view->dcs.sync.standbys));
    ck_assert_str_eq(why, "");
}

/* S5: "its walsender's connection is closed and does not return within 500 ms". */
START_TEST(closed_connection)
{
    struct view view;
    view_of_leader(&view);
    expect_stays(&view);
    gone(&view, 500);
    expect_stays(&view);
    gone(&view, 501);
    expect_leaves(&view, "b disconnected");
}
END_TEST

/* S5: "where its guard has reported the postmaster gone the primary shrinks at once". */
START_TEST(stopped_in_order)
{
    static const enum member_state states[] = { MEMBER_STOPPED, MEMBER_STOPPING, MEMBER_CRASHED,
                                                MEMBER_CREATING_REPLICA };
    struct view view;
    view_of_leader(&view);
    view_edit_peer(&view, "b")->member.state = states[_i];
    expect_stays(&view); /* its walsender is still there: it may still acknowledge */
    gone(&view, 0);
    expect_leaves(&view, "b has stopped");
}
END_TEST

/* S5: "asks to leave /sync (nosync in its member key)". */
START_TEST(asked_to_leave)
{
    struct view view;
    view_of_leader(&view);
    view_edit_peer(&view, "b")->member.tags.nosync = true;
    expect_leaves(&view, "b is tagged nosync or asked to leave");
    view.dcs.n_peers = 0;
    expect_leaves(&view, "b is no longer a member");
}
END_TEST

/* S5: "only silence waits for ttl": there are waiters and no flush progress. */
START_TEST(silence)
{
    struct view view;
    view_of_leader(&view);
    view.pg.primary.waiters = 1;
    struct peer *b = view_edit_peer(&view, "b");
    b->progress_at = mono_add(view.now, -VIEW_TTL_MS);
    expect_stays(&view);
    b->progress_at = mono_add(view.now, -(VIEW_TTL_MS + 1));
    expect_leaves(&view, "b has not confirmed WAL");
    view.pg.primary.waiters = 0; /* nobody waits: an idle cluster is not silent */
    expect_stays(&view);
}
END_TEST

enum difference {
    IS_LOST,
    ANSWERS,
    TOO_EARLY,
    NOBODY_WAITS,
    STRICT,
    NO_SHORT_LEASE,
    N_DIFFERENCES
};

/* N6 */
START_TEST(a_lost_node_leaves_after_the_short_lease)
{
    struct view view;
    char why[LIMIT_REASON];
    view_of_leader(&view);
    struct peer *peer = view_edit_peer(&view, "b");
    view.policy.short_lease_ms = _i == NO_SHORT_LEASE ? 0 : 2000;
    view.policy.sync_strict = _i == STRICT;
    view.pg.primary.waiters = _i != NOBODY_WAITS;
    peer->progress_at = mono_add(view.now, _i == TOO_EARLY ? -2000 : -2001);
    peer->unanswered_probes = SYNC_PROBES - (_i == ANSWERS);
    ck_assert_int_eq(sync_probe_is_due(&view, peer), _i <= TOO_EARLY);
    ck_assert_uint_eq(sync_standbys_to_keep(&view, why).n, _i != IS_LOST);
}
END_TEST

/* Of two, only the one that commits wait for leaves. */
START_TEST(silence_of_one)
{
    struct view view;
    view_of_leader(&view);
    view_add_peer(&view, "c");
    view_add_walsender(&view, "c");
    view.dcs.sync.standbys = view_names("b", "c");
    view.policy.sync_count = 2;
    view.pg.primary.waiters = 1;
    view_edit_peer(&view, "c")->progress_at = mono_add(view.now, -(VIEW_TTL_MS + 1));
    char why[LIMIT_REASON];
    struct names keep = sync_standbys_to_keep(&view, why);
    ck_assert(keep.n == 1 && names_has(&keep, "b"));
    ck_assert_str_eq(why, "c has not confirmed WAL for one ttl while commits are waiting");
}
END_TEST

/* maximum_lag_on_syncnode: who lags more is replaced. Where nobody can, a late copy beats none. */
START_TEST(lags)
{
    struct view view;
    view_of_leader(&view);
    view.policy.max_lag_on_syncnode = 100;
    struct walsender *sender = view_edit_walsender(&view, "b");
    sender->flush = VIEW_LSN - 101;
    expect_stays(&view);
    view_add_peer(&view, "c");
    view_add_walsender(&view, "c");
    expect_leaves(&view, "b lags more than maximum_lag_on_syncnode");
    sender->flush = VIEW_LSN - 100;
    expect_stays(&view);
    sender->flush = LSN_NONE; /* it has just connected: no lag is known */
    expect_stays(&view);
    gone(&view, 0); /* S5: it may return */
    expect_stays(&view);
}
END_TEST

START_TEST(replay_lag_counts_with_remote_apply)
{
    struct view view;
    view_of_leader(&view);
    view.policy.max_lag_on_syncnode = 100;
    view_edit_walsender(&view, "b")->replay = VIEW_LSN - 101;
    view_add_peer(&view, "c");
    view_add_walsender(&view, "c");
    view_edit_walsender(&view, "c")->replay = VIEW_LSN - 100;
    expect_stays(&view);
    view.policy.remote_apply = true;
    expect_leaves(&view, "b lags more than maximum_lag_on_syncnode");
    view_edit_walsender(&view, "c")->replay--; /* no replacement either */
    expect_stays(&view);
}
END_TEST

/* S4: whoever is in /sync leads next. One that will not, or that nobody hears, is replaced where somebody can. */
START_TEST(could_not_take_over)
{
    struct view view;
    view_of_leader(&view);
    struct peer *b = view_edit_peer(&view, "b");
    b->member.tags.nofailover = true;
    expect_stays(&view);
    view_add_peer(&view, "c");
    view_add_walsender(&view, "c");
    expect_leaves(&view, "b is not a failover candidate");
    view_edit_peer(&view, "c")->member.tags.nofailover = true;
    expect_stays(&view);
    b->member.tags.nofailover = false;
    b->has_key = false;
    expect_stays(&view);
    view_edit_peer(&view, "c")->member.tags.nofailover = false;
    expect_leaves(&view, "b is not a failover candidate");
    view.policy.sync_count = 2; /* there is room for both */
    expect_stays(&view);
    view.policy.sync_count = 1;
    struct sync_backoff *late = &view.memory.backoffs[view.memory.n_backoffs++];
    *late = (struct sync_backoff){ .name = "c", .times = 1, .retry_at = view.now };
    expect_stays(&view);
    late->retry_at = mono_add(view.now, -SYNC_BACKOFF_MAX_MS);
    expect_leaves(&view, "b is not a failover candidate");
}
END_TEST

/* One joiner, one place: the others go on confirming. */
START_TEST(one_makes_room)
{
    struct view view;
    view_of_leader(&view);
    view_add_peer(&view, "c");
    view_add_walsender(&view, "c");
    view_add_peer(&view, "d");
    view_add_walsender(&view, "d");
    view.dcs.sync.standbys = view_names("b", "c");
    view.policy.sync_count = 2;
    view_edit_peer(&view, "b")->member.tags.nofailover = true;
    view_edit_peer(&view, "c")->member.tags.nofailover = true;
    char why[LIMIT_REASON];
    struct names keep = sync_standbys_to_keep(&view, why);
    ck_assert(keep.n == 1 && names_has(&keep, "c"));
    view_edit_peer(&view, "b")->member.tags.nofailover = false;
    keep = sync_standbys_to_keep(&view, why);
    ck_assert(keep.n == 1 && names_has(&keep, "b"));
    view.dcs.sync.standbys = view_names("away", "c");
    ck_assert_uint_eq(sync_standbys_to_keep(&view, why).n, 0);
    ck_assert_str_eq(why, "c is not a failover candidate, and another standby can replace it");
}
END_TEST

START_TEST(one_too_many)
{
    struct view view;
    view_of_leader(&view);
    view_add_peer(&view, "c");
    view_add_walsender(&view, "c");
    view.dcs.sync.standbys = view_names("b", "c");
    char why[LIMIT_REASON];
    struct names keep = sync_standbys_to_keep(&view, why);
    ck_assert_uint_eq(keep.n, 1);
    ck_assert(names_has(&keep, "b"));
    ck_assert_str_eq(why, "c exceeds synchronous_node_count");
    view.policy.sync_count = 2;
    expect_stays(&view);
}
END_TEST

/* ---- who joins --------------------------------------------------------------------------- */

static void alone(struct view *view)
{
    view_of_leader(view);
    view->dcs.sync.standbys.n = 0;
}

START_TEST(joins_what_streams)
{
    struct view view;
    alone(&view);
    struct names grown = sync_set_with_new_standbys(&view);
    ck_assert_uint_eq(grown.n, 1);
    ck_assert(names_has(&grown, "b"));
}
END_TEST

START_TEST(unopened_standby_joins_last_in_strict_mode)
{
    struct view view;
    alone(&view);
    view.policy.sync_strict = true;
    view_edit_peer(&view, "b")->member.state = MEMBER_STARTING;
    struct names grown = sync_set_with_new_standbys(&view);
    ck_assert(names_has(&grown, "b"));
    view_add_peer(&view, "c");
    view_add_walsender(&view, "c");
    grown = sync_set_with_new_standbys(&view);
    ck_assert(grown.n == 1 && names_has(&grown, "c"));
}
END_TEST

START_TEST(unopened_standby_yields_its_place)
{
    struct view view;
    char why[LIMIT_REASON];
    view_of_leader(&view);
    view.policy.sync_strict = true;
    view_add_peer(&view, "c");
    view_add_walsender(&view, "c");
    ck_assert_uint_eq(sync_set_with_new_standbys(&view).n, 1);
    view_edit_peer(&view, "b")->member.state = MEMBER_STARTING;
    view.dcs.sync.standbys = sync_set_with_new_standbys(&view);
    ck_assert_uint_eq(view.dcs.sync.standbys.n, 2);
    view.dcs.sync.standbys = sync_standbys_to_keep(&view, why);
    ck_assert(view.dcs.sync.standbys.n == 1 && names_has(&view.dcs.sync.standbys, "c"));
    ck_assert_uint_eq(sync_set_with_new_standbys(&view).n, 1);
}
END_TEST

START_TEST(unopened_standby_replaces_none)
{
    struct view view;
    view_of_leader(&view);
    view.policy.sync_strict = true;
    view_edit_peer(&view, "b")->member.tags.nofailover = true;
    struct member *unopened = &view_add_peer(&view, "c")->member;
    view_add_walsender(&view, "c");
    unopened->state = MEMBER_STARTING;
    unopened->tags.sync_priority = 9;
    expect_stays(&view);
    ck_assert_uint_eq(sync_set_with_new_standbys(&view).n, 1);
    unopened->state = MEMBER_RUNNING;
    expect_leaves(&view, "b is not a failover candidate");
}
END_TEST

/* S2: only what could be `sync` at once: exactly one walsender, in its slot, streaming, near. */
START_TEST(does_not_join)
{
    struct view view;
    alone(&view);
    struct peer *b = view_edit_peer(&view, "b");
    struct walsender *sender = view_edit_walsender(&view, "b");
    switch (_i) {
    case 0:
        b->has_key = false;
        break;
    case 1:
        b->member.state = MEMBER_STARTING;
        break;
    case 2:
        b->member.tags.nosync = true;
        break;
    case 3:
        view.pg.n_walsenders = 0;
        break;
    case 4:
        sender->streaming = false;
        break;
    case 5:
        sender->only_one = false;
        break;
    case 6:
        sender->holds_slot = false;
        break;
    case 7:
        sender->flush = LSN_NONE;
        break;
    case 8:
        sender->flush = VIEW_LSN - SYNC_CATCH_UP_BYTES - 1;
        break;
    default:
        ck_abort();
    }
    ck_assert_uint_eq(sync_set_with_new_standbys(&view).n, 0);
}
END_TEST

/* maximum_lag_on_syncnode, where it is set, is the limit. */
START_TEST(maximum_lag)
{
    struct view view;
    alone(&view);
    view.policy.max_lag_on_syncnode = 100;
    view_edit_walsender(&view, "b")->flush = VIEW_LSN - 100;
    ck_assert_uint_eq(sync_set_with_new_standbys(&view).n, 1);
    view_edit_walsender(&view, "b")->flush--;
    ck_assert_uint_eq(sync_set_with_new_standbys(&view).n, 0);
}
END_TEST

/* A growth with b has just failed, as the view says. */
static void fails(struct view *view, enum step_kind at)
{
    const struct step step = { .kind = at, .names = view_names("b", NULL) };
    sync_note_add_result(&view->memory, view, &step, false);
}

/* S2, S5: commits wait while the set grows: who answers but does not flush is tried more and more
 * rarely, and at once when it has flushed what it owed. */
START_TEST(late_ones_are_held_back)
{
    struct view view;
    alone(&view);
    view_edit_walsender(&view, "b")->flush = VIEW_LSN - 1;
    int64_t pause_ms = SYNC_ADD_RETRY_MS;
    for (unsigned times = 1; times < 12; times++) {
        fails(&view, STEP_AWAIT_SYNC);
        ck_assert_uint_eq(sync_find_backoff(&view)->times, times);
        view.now = mono_add(view.now, pause_ms - 1);
        ck_assert_uint_eq(sync_set_with_new_standbys(&view).n, 0);
        ck_assert(!sync_has_standby_to_add(&view));
        view.now = mono_add(view.now, 1);
        ck_assert_uint_eq(sync_set_with_new_standbys(&view).n, 1);
        ck_assert_ptr_null(sync_find_backoff(&view));
        pause_ms = pause_ms * 2 < SYNC_BACKOFF_MAX_MS ? pause_ms * 2 : SYNC_BACKOFF_MAX_MS;
    }
    ck_assert_int_eq(pause_ms, SYNC_BACKOFF_MAX_MS);
    fails(&view, STEP_AWAIT_SYNC);
    ck_assert_uint_eq(sync_set_with_new_standbys(&view).n, 0);
    view.policy.sync_strict = true; /* commits wait already: nothing is spared by holding back */
    ck_assert_uint_eq(sync_set_with_new_standbys(&view).n, 1);
    view.policy.sync_strict = false;
    view_edit_walsender(&view, "b")->flush = VIEW_LSN;
    ck_assert_uint_eq(sync_set_with_new_standbys(&view).n, 1);
    ck_assert_ptr_null(sync_find_backoff(&view));
    /* It had flushed: the next failure is the first of its kind. */
    view.pg.position = VIEW_LSN + 100;
    fails(&view, STEP_AWAIT_SYNC);
    ck_assert_uint_eq(sync_find_backoff(&view)->times, 1);
    ck_assert_uint_eq(view.memory.n_backoffs, 1);
}
END_TEST

START_TEST(late_is_who_was_waited_for)
{
    struct view view;
    alone(&view);
    view_edit_walsender(&view, "b")->flush = VIEW_LSN - 1;
    fails(&view, STEP_VERIFY_COMMIT_WAITS); /* nothing to do with b */
    ck_assert_uint_eq(view.memory.n_backoffs, 0);
    ck_assert_int_eq(view.memory.sync_add_failed_at.ms, view.now.ms);
    view.dcs.sync.standbys = view_names("b", NULL); /* a growth by another one */
    fails(&view, STEP_AWAIT_SYNC);
    ck_assert_uint_eq(view.memory.n_backoffs, 0);
    view.dcs.sync.standbys.n = view.pg.n_walsenders = 0; /* it is gone: S5 */
    fails(&view, STEP_AWAIT_SYNC);
    ck_assert_uint_eq(view.memory.n_backoffs, 0);
    /* Another one takes its place meanwhile; who succeeds is forgotten. */
    alone(&view);
    view_add_peer(&view, "c");
    view_add_walsender(&view, "c");
    view_edit_walsender(&view, "b")->flush = VIEW_LSN - 1;
    fails(&view, STEP_AWAIT_SYNC);
    struct names grown = sync_set_with_new_standbys(&view);
    ck_assert(grown.n == 1 && names_has(&grown, "c"));
    const struct step done = { .kind = STEP_WRITE_SYNC, .names = view_names("b", NULL) };
    sync_note_add_result(&view.memory, &view, &done, true);
    ck_assert_uint_eq(view.memory.n_backoffs, 0);
}
END_TEST

/* Members come and go under new names: who does not fit into the memory is tried all the same. */
START_TEST(late_without_room)
{
    struct view view;
    alone(&view);
    view_edit_walsender(&view, "b")->flush = VIEW_LSN - 1;
    view.memory.n_backoffs = LIMIT_MEMBERS;
    fails(&view, STEP_AWAIT_SYNC);
    ck_assert_uint_eq(view.memory.n_backoffs, LIMIT_MEMBERS);
    ck_assert_ptr_null(sync_find_backoff(&view));
    ck_assert_uint_eq(sync_set_with_new_standbys(&view).n, 1);
}
END_TEST

static void two_joiners(struct view *view)
{
    alone(view);
    view_add_peer(view, "c");
    view_add_walsender(view, "c");
}

static void expect_joins(const struct view *view, const char *name)
{
    struct names grown = sync_set_with_new_standbys(view);
    ck_assert_uint_eq(grown.n, 1);
    ck_assert_msg(names_has(&grown, name), "%s joins", grown.name[0]);
}

/* The better one joins: who may fail over, then sync_priority, then flush position, then name; in
 * whatever order they stand. */
START_TEST(better_one_joins)
{
    struct view view;
    two_joiners(&view);
    expect_joins(&view, "b");
    view_edit_walsender(&view, "c")->flush += 10;
    expect_joins(&view, "c");
    view_edit_peer(&view, "b")->member.tags.sync_priority = 2;
    expect_joins(&view, "b");
    view_edit_peer(&view, "c")->member.tags.sync_priority = 3;
    expect_joins(&view, "c");
    view_edit_peer(&view, "c")->member.tags.nofailover = true;
    expect_joins(&view, "b");
    view_edit_peer(&view, "b")->member.tags.nofailover = true;
    expect_joins(&view, "c");
}
END_TEST

/* synchronous_node_count; who is in stays in. */
START_TEST(as_many_as_asked_for)
{
    struct view view;
    two_joiners(&view);
    view.policy.sync_count = 2;
    ck_assert_uint_eq(sync_set_with_new_standbys(&view).n, 2);
    view.policy.sync_count = 5;
    ck_assert_uint_eq(sync_set_with_new_standbys(&view).n, 2);
    view.policy.sync_count = 1;
    view.dcs.sync.standbys = view_names("c", NULL);
    expect_joins(&view, "c");
}
END_TEST

START_TEST(never_more_than_fit)
{
    struct view view;
    two_joiners(&view);
    view.policy.sync_count = LIMIT_MEMBERS + 1;
    for (int i = 0; i < LIMIT_MEMBERS; i++)
        names_add(&view.dcs.sync.standbys, (const char[]){ (char)('k' + i), '\0' });
    ck_assert(names_full(&view.dcs.sync.standbys));
    ck_assert_uint_eq(sync_set_with_new_standbys(&view).n, LIMIT_MEMBERS);
}
END_TEST

/* ---- replacement ------------------------------------------------------------------------- */

/* b is the synchronous standby, and c streams and has a higher sync_priority. */
static void c_is_preferred(struct view *view)
{
    view_of_leader(view);
    view_add_peer(view, "c")->member.tags.sync_priority = 2;
    view_add_walsender(view, "c");
}

START_TEST(higher_priority_joins_before_the_other_leaves)
{
    struct view view;
    c_is_preferred(&view);
    expect_stays(&view);
    struct decision decision = DECIDES(&view, "sync-grow", ACT_SYNC_ADD);
    ck_assert_uint_eq(decision.names.n, 2);
    view.dcs.sync.standbys = view.pg.primary.sync_names_list = view.pg.sync_names_disk_list =
        decision.names;
    decision = DECIDES(&view, "sync-shrink", ACT_SYNC_REMOVE);
    ck_assert(decision.names.n == 1 && names_has(&decision.names, "c"));
    view.dcs.sync.standbys = view.pg.primary.sync_names_list = view.pg.sync_names_disk_list =
        decision.names;
    DECIDES(&view, "idle", ACT_WAIT);
}
END_TEST

START_TEST(no_replacement)
{
    struct view view;
    c_is_preferred(&view);
    struct peer *c = view_edit_peer(&view, "c");
    if (_i == 0)
        c->member.tags.sync_priority = view_edit_peer(&view, "b")->member.tags.sync_priority;
    if (_i == 1)
        c->member.tags.nofailover = true;
    if (_i == 2)
        view_edit_walsender(&view, "c")->streaming = false;
    if (_i == 3) /* strict mode can keep a name that is no member's */
        view.dcs.sync.standbys = view_names("away", NULL);
    if (_i == 4) { /* that is for sync_standbys_to_keep */
        view_edit_peer(&view, "b")->has_key = false;
        c->member.tags.sync_priority = 1;
        view.memory.backoffs[view.memory.n_backoffs++] =
            (struct sync_backoff){ .name = "c", .retry_at = view.now };
    }
    ck_assert_uint_eq(sync_set_with_new_standbys(&view).n, 1);
}
END_TEST

/* c is in /sync, and fails by disconnecting (0) or by lagging (1). b takes its place, and c recovers. */
static void c_fails(struct view *view, int how)
{
    view->policy.max_lag_on_syncnode = 100;
    view->dcs.sync.standbys = view_names("c", NULL);
    view->pg.n_walsenders = how == 0 ? 1 : 2;
    view->pg.walsenders[1].flush = VIEW_LSN - 101;
    view_edit_peer(view, "c")->walsender_gone = mono_add(view->now, -1000);
    sync_note_failures(view);
    sync_note_failures(view); /* the same failure in the next cycle */
    view->dcs.sync.standbys = view_names("b", NULL);
    view->pg.n_walsenders = 2;
    view->pg.walsenders[1].flush = VIEW_LSN;
    sync_note_failures(view);
}

static void expect_probation(struct view *view, int64_t for_ms)
{
    view->now = mono_add(view->now, for_ms - 1);
    ck_assert_uint_eq(sync_set_with_new_standbys(view).n, 1);
    view->now = mono_add(view->now, 1);
    ck_assert_uint_eq(sync_set_with_new_standbys(view).n, 2);
}

START_TEST(flapping_standby_waits_longer_each_time)
{
    struct view view;
    c_is_preferred(&view);
    for (int64_t for_ms = SYNC_ADD_RETRY_MS; for_ms < 20000; for_ms *= 2) {
        c_fails(&view, _i);
        expect_probation(&view, for_ms);
    }
    view.now = mono_add(view.now, SYNC_BACKOFF_MAX_MS + 1);
    c_fails(&view, _i);
    view.dcs.sync.standbys.n = 0; /* a missing standby is added at once */
    expect_joins(&view, "c");
    view.dcs.sync.standbys = view_names("b", NULL);
    expect_probation(&view, SYNC_ADD_RETRY_MS);
}
END_TEST

START_TEST(failed_replacement_is_not_repeated_at_once)
{
    struct view view;
    c_is_preferred(&view);
    view.memory.n_failed = LIMIT_MEMBERS; /* names of former members */
    const struct step step = { .kind = STEP_AWAIT_SYNC, .names = view_names("b", "c") };
    sync_note_add_result(&view.memory, &view, &step, false);
    ck_assert(!sync_on_probation(&view, "b"));
    expect_probation(&view, SYNC_ADD_RETRY_MS);
}
END_TEST

/* With remote_apply, a standby that flushes everything and replays nothing lags. Pause changes nothing. */
START_TEST(replay_lag_replaces_in_pause)
{
    struct view view;
    c_is_preferred(&view);
    view_edit_peer(&view, "c")->member.tags.sync_priority = 1;
    view.policy.pause = true;
    view.policy.max_lag_on_syncnode = 100;
    view_edit_walsender(&view, "b")->replay = VIEW_LSN - 101;
    expect_stays(&view);
    view_edit_peer(&view, "b")->replay_owed = true;
    struct decision decision = DECIDES(&view, "sync-shrink", ACT_SYNC_REMOVE);
    SAYS(decision, "maximum_lag_on_syncnode");
}
END_TEST

/* ---- the rest ---------------------------------------------------------------------------- */

/* S5: strict blocks: nobody's name, never an empty one. */
START_TEST(names_for_a_set)
{
    struct view view;
    view_of_leader(&view);
    const struct names nobody = { .n = 0 }, b = view_names("b", NULL);
    ck_assert_int_eq(sync_names_kind_for(&view, &b), SYNC_NAMES_LIST);
    ck_assert_int_eq(sync_names_kind_for(&view, &nobody), SYNC_NAMES_EMPTY);
    view.policy.sync_strict = true;
    ck_assert_int_eq(sync_names_kind_for(&view, &nobody), SYNC_NAMES_PLACEHOLDER);
    view.policy.sync_on = false;
    ck_assert_int_eq(sync_names_kind_for(&view, &nobody), SYNC_NAMES_EMPTY);
}
END_TEST

/* S7: "the lowest flush position confirmed by /sync". */
START_TEST(confirmed)
{
    struct view view;
    two_joiners(&view);
    ck_assert_uint_eq(sync_confirmed_lsn(&view), LSN_NONE);
    view.dcs.sync.standbys = view_names("b", "c");
    view_edit_walsender(&view, "c")->flush -= 10;
    ck_assert_uint_eq(sync_confirmed_lsn(&view), VIEW_LSN - 10);
    view_edit_walsender(&view, "b")->flush -= 20;
    ck_assert_uint_eq(sync_confirmed_lsn(&view), VIEW_LSN - 20);
    view_edit_walsender(&view, "c")->flush = LSN_NONE;
    ck_assert_uint_eq(sync_confirmed_lsn(&view), LSN_NONE);
    view.pg.n_walsenders = 1;
    ck_assert_uint_eq(sync_confirmed_lsn(&view), LSN_NONE);
}
END_TEST

START_TEST(a_standby_does_not_join_while_a_stranger_confirms_for_it)
{
    struct view view;
    view_of_leader(&view);
    ck_assert(sync_may_join(&view, &view.dcs.peers[0]));
    view.pg.walsenders[0].stranger_confirms = true;
    ck_assert(!sync_may_join(&view, &view.dcs.peers[0]));
}
END_TEST

START_TEST(a_running_standby_joins_beside_a_last_resort)
{
    struct view view;
    view_of_leader(&view);
    view.policy.sync_strict = true;
    view_add_peer(&view, "c");
    view_add_walsender(&view, "c");
    ck_assert_uint_eq(sync_set_with_new_standbys(&view).n, 1);
    view.dcs.peers[0].member.state = MEMBER_STARTING;
    ck_assert_uint_eq(sync_set_with_new_standbys(&view).n, 2);
}
END_TEST

START_TEST(commits_lack_any_standby_only_behind_the_placeholder_of_strict_mode)
{
    struct view view;
    view_of_leader(&view);
    view.dcs.n_peers = 0;
    view.policy.sync_strict = true;
    view.pg.primary.stalled_ms = VIEW_TTL_MS;
    ck_assert(!sync_commits_lack_any_standby(&view));
    view.pg.primary.sync_names = SYNC_NAMES_PLACEHOLDER;
    ck_assert(!sync_commits_lack_any_standby(&view));
    view.dcs.sync.standbys.n = 0;
    ck_assert(sync_commits_lack_any_standby(&view));
    view.policy.sync_strict = false;
    ck_assert(!sync_commits_lack_any_standby(&view));
}
END_TEST

START_TEST(a_standby_in_the_preferred_site_joins_beside_another)
{
    struct view view;
    view_of_leader(&view);
    view_add_peer(&view, "c");
    view_add_walsender(&view, "c");
    text_copy(view.site, sizeof(view.site), "east");
    text_copy(view.dcs.peers[1].member.site, sizeof(view.dcs.peers[1].member.site), "east");
    view.policy.cross_site = CROSS_SITE_PREFER_LOCAL;
    ck_assert_uint_eq(sync_set_with_new_standbys(&view).n, 2);
}
END_TEST

START_TEST(priority_decides_between_standbys_outside_the_preferred_site)
{
    struct view view;
    view_of_leader(&view);
    view_add_peer(&view, "c")->member.tags.sync_priority = 5;
    view_add_walsender(&view, "c");
    text_copy(view.site, sizeof(view.site), "east");
    view.policy.cross_site = CROSS_SITE_PREFER_LOCAL;
    ck_assert_uint_eq(sync_set_with_new_standbys(&view).n, 2);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("core/sync");
    TCase *tests = tcase_create("sync");
    tcase_add_test(tests, closed_connection);
    tcase_add_loop_test(tests, stopped_in_order, 0, 4);
    tcase_add_test(tests, asked_to_leave);
    tcase_add_test(tests, silence);
    tcase_add_loop_test(tests, a_lost_node_leaves_after_the_short_lease, 0, N_DIFFERENCES);
    tcase_add_test(tests, silence_of_one);
    tcase_add_test(tests, lags);
    tcase_add_test(tests, replay_lag_counts_with_remote_apply);
    tcase_add_test(tests, could_not_take_over);
    tcase_add_test(tests, one_makes_room);
    tcase_add_test(tests, one_too_many);
    tcase_add_test(tests, joins_what_streams);
    tcase_add_test(tests, unopened_standby_joins_last_in_strict_mode);
    tcase_add_test(tests, unopened_standby_yields_its_place);
    tcase_add_test(tests, unopened_standby_replaces_none);
    tcase_add_loop_test(tests, does_not_join, 0, 9);
    tcase_add_test(tests, maximum_lag);
    tcase_add_test(tests, late_ones_are_held_back);
    tcase_add_test(tests, late_is_who_was_waited_for);
    tcase_add_test(tests, late_without_room);
    tcase_add_test(tests, better_one_joins);
    tcase_add_test(tests, as_many_as_asked_for);
    tcase_add_test(tests, never_more_than_fit);
    tcase_add_test(tests, higher_priority_joins_before_the_other_leaves);
    tcase_add_loop_test(tests, no_replacement, 0, 5);
    tcase_add_loop_test(tests, flapping_standby_waits_longer_each_time, 0, 2);
    tcase_add_test(tests, failed_replacement_is_not_repeated_at_once);
    tcase_add_test(tests, replay_lag_replaces_in_pause);
    tcase_add_test(tests, names_for_a_set);
    tcase_add_test(tests, confirmed);
    tcase_add_test(tests, a_standby_does_not_join_while_a_stranger_confirms_for_it);
    tcase_add_test(tests, a_running_standby_joins_beside_a_last_resort);
    tcase_add_test(tests, commits_lack_any_standby_only_behind_the_placeholder_of_strict_mode);
    tcase_add_test(tests, a_standby_in_the_preferred_site_joins_beside_another);
    tcase_add_test(tests, priority_decides_between_standbys_outside_the_preferred_site);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
