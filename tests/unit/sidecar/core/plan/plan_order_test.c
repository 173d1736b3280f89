/* What holds for every plan: the orders that protect data (S2, S4, L4, G1), bounds, and that no step
 * is dead. The plans in words are in plan_test.c. */
#include "sidecar/core/plan/plan.h"

#include <check.h>
#include <stdlib.h>

#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

/* Plans of every action in views that differ in whatever a plan looks at. */
typedef void plan_fn(const struct view *view, const struct plan *plan, void *arg);

static void vary(struct view *view, int bits)
{
    view->guard.tree_alive = bits & 1;
    view->pg.in_recovery = bits & 2;
    view->policy.sync_on = bits & 4;
    view->policy.sync_strict = bits & 8;
    view->pg.primary.sync_names = bits & 16 ? SYNC_NAMES_LIST : SYNC_NAMES_EMPTY;
    view->pg.primary.checkpointed = !(bits & 32);
    view->pg.slots_differ = bits & 64;
    view->dcs.config_mod_revision = !(bits & 128);
    view->dcs.initialize = bits & 256 ? 0 : 42;
    view->policy.pooler_pause_ms = bits & 256 ? 2000 : 0;
    view->policy.pre_promote = view->policy.before_stop = view->pg.repository = bits & 128;
    if (bits & 512)
        names_add(&view->dcs.sync.standbys, view->self);
    if (bits & 1024)
        view->dcs.sync = (struct sync_state){ .exists = false };
    view->dcs.sync.quorum = (bits & 48) == 48;
    if (bits & 32)
        view->dcs.holder = (struct lease_holder){
            .exists = true, .released = true, .name = "b", .wal_token = "t"
        };
    struct peer *other = &view->dcs.peers[0]; /* a standby that is ahead */
    other->answered = other->in_recovery = true;
    other->timeline.tli = 1;
    other->position = view->pg.position + 1;
    view->pg.state = bits & 2048 ? PG_STARTING : PG_UP;
    view->dcs.confirmed_exists = bits & 4096; /* nowhere near */
    view->dcs.confirmed_lsn = view->pg.position + 1;
    if ((bits & 4096) && (bits & 1024)) { /* the archive may have a later timeline */
        view->dcs.timeline = view->pg.timeline.tli + 1;
        view->dcs.optime = view->pg.position + 1;
    }
    if (bits & 64) { /* a crashed former primary, and a standby that replays slowly */
        view->lease.owns_key = view->pg.down.clean_stop = false;
        view->pg.down.was_primary = view->pg.held = true;
        view->pg.walsenders[0].replay = 1;
        view_ask_failover(view, "a", "b");
    }
}

enum { N_VARIATIONS = 8192 };

static void every_plan(plan_fn *fn, void *arg)
{
    static struct view view;
    static const enum upgrade_stage stages[] = { STAGE_LINKING, STAGE_INSTALLING, STAGE_KEEPING,
                                                 STAGE_RETURNING };
    struct decision decision = { .rule = "test", .names = view_names("b", "c"), .peer = "b" };
    for (int bits = 0; bits < N_VARIATIONS; bits++) {
        view_of_leader(&view);
        vary(&view, bits);
        decision.stage = stages[bits % 4];
        decision.purpose = (enum wal_purpose)(bits % (WAL_REJECT_HISTORY + 1));
        for (int action = 0; action < ACT_MAX; action++) {
            decision.action = (enum action)action;
            view.policy.standby_cluster = action == ACT_DEMOTE_CLUSTER;
            struct plan plan = plan_for_decision(&view, &decision);
            fn(&view, &plan, arg);
            if (action != ACT_RECLONE)
                continue;
            struct decision variant = decision;
            variant.keeps_data = true;
            plan = plan_for_decision(&view, &variant);
            fn(&view, &plan, arg);
        }
    }
}

static int find(const struct plan *plan, enum step_kind kind)
{
    for (size_t i = 0; i < plan->n; i++)
        if (plan->steps[i].kind == kind)
            return (int)i;
    return -1;
}

/* There are millions of steps, and Check writes each assertion down: it is told of failures alone. */
static void check_bounds(const struct view *view, const struct plan *plan, void *)
{
    (void)view;
    bool idle =
        plan->action == ACT_WAIT || (plan->action == ACT_POST_PROMOTION &&
                                     view->pg.primary.checkpointed && !view->pg.slots_differ);
    if (plan->n > LIMIT_STEPS || (plan->n == 0) != idle)
        ck_abort_msg("%s: %zu steps", action_name(plan->action), plan->n);
    for (size_t i = 0; i < plan->n; i++) {
        const struct step *step = &plan->steps[i];
        bool of_user = step->kind == STEP_INITDB || step->kind == STEP_POST_BOOTSTRAP;
        bool recovers = step->kind == STEP_AWAIT_PRIMARY && plan->action == ACT_BOOTSTRAP;
        bool as_long_as_data = step->kind == STEP_BASE_BACKUP || step->kind == STEP_REWIND ||
                               step->kind == STEP_ARCHIVE_WAL || step->kind == STEP_SET_ASIDE ||
                               step->kind == STEP_REMOVE_DATA || step->kind == STEP_RECOVER ||
                               step->kind == STEP_RESTORE || step->kind == STEP_READ_ARCHIVE ||
                               of_user || recovers;
        if (as_long_as_data != (step->deadline_ms == 0) || step->deadline_ms < 0)
            ck_abort_msg("%s: deadline of %d ms", step_name(step->kind), (int)step->deadline_ms);
    }
}

/* "A bounded, ordered list of steps, each with a deadline". */
START_TEST(bounded)
{
    every_plan(check_bounds, NULL);
}
END_TEST

static void mark_kinds(const struct view *, const struct plan *plan, void *arg)
{
    bool *seen = arg;
    for (size_t i = 0; i < plan->n; i++)
        seen[plan->steps[i].kind] = true;
}

/* A step kind that no plan has would be dead code in steps, simulation and documentation. */
START_TEST(every_step_is_used)
{
    bool seen[STEP_MAX] = { false };
    every_plan(mark_kinds, seen);
    static struct view demoted;
    view_of_lost_postmaster(&demoted);
    demoted.policy.standby_cluster = demoted.pg.down.clean_stop = true;
    struct plan plan =
        plan_for_decision(&demoted, &(struct decision){ .action = ACT_START_STANDBY });
    mark_kinds(&demoted, &plan, seen);
    for (int kind = 0; kind < STEP_MAX; kind++)
        ck_assert_msg(seen[kind], "no plan has \"%s\"", step_name((enum step_kind)kind));
}
END_TEST

/* L4: nothing becomes primary before the guard has acknowledged a deadline of this key. */
static void check_deadline_first(const struct view *, const struct plan *plan, void *)
{
    int deadline = find(plan, STEP_GUARD_DEADLINE);
    int promote = find(plan, STEP_PROMOTE), start = find(plan, STEP_START_PRIMARY);
    if (promote >= 0)
        ck_assert(deadline >= 0 && deadline < promote);
    if (start >= 0)
        ck_assert(deadline >= 0 && deadline < start);
    if (deadline >= 0) {
        ck_assert(!plan->steps[deadline].optional);
        ck_assert_int_lt(find(plan, STEP_ACQUIRE_KEY), deadline);
    }
}

START_TEST(guard_deadline_first)
{
    every_plan(check_deadline_first, NULL);
}
END_TEST

/* S4: wherever the cluster is synchronous, WRITE_SYNC with nobody is the last step before PROMOTE. */
static void check_write_sync_last(const struct view *view, const struct plan *plan, void *)
{
    int promote = find(plan, STEP_PROMOTE);
    if (promote < 0 || (!view->policy.sync_on && !sync_mode_is_active(&view->dcs.sync)))
        return;
    const struct step *before = &plan->steps[promote - 1];
    ck_assert_int_eq(before->kind, STEP_WRITE_SYNC);
    ck_assert_uint_eq(before->names.n, 0);
    ck_assert(!before->optional);
}

START_TEST(write_sync_is_last_before_promotion)
{
    every_plan(check_write_sync_last, NULL);
}
END_TEST

/* G1: the key is released, and data is touched, only after the tree was seen gone; the kill that
 * makes sure is never optional. */
static void check_gone_first(const struct view *, const struct plan *plan, void *)
{
    static const enum step_kind after[] = { STEP_RELEASE_KEY,   STEP_REMOVE_DATA,   STEP_REWIND,
                                            STEP_START_STANDBY, STEP_START_PRIMARY, STEP_RECOVER };
    int stop = find(plan, STEP_STOP_FAST), kill = find(plan, STEP_KILL_TREE);
    if (stop >= 0)
        ck_assert_int_eq(kill, stop + 1);
    if (kill < 0)
        return;
    ck_assert(!plan->steps[kill].optional);
    for (size_t i = 0; i < sizeof(after) / sizeof(after[0]); i++) {
        int at = find(plan, after[i]);
        ck_assert(at < 0 || at > kill);
        if (at >= 0 && after[i] != STEP_RELEASE_KEY)
            ck_assert(!plan->steps[kill].until_no_commits);
    }
}

START_TEST(gone_first)
{
    every_plan(check_gone_first, NULL);
}
END_TEST

/* S1: how many names /sync and SSN have, step by step: /sync is never more than what backends are
 * made to wait for. */
static void check_cover(const struct view *view, const struct plan *plan, void *)
{
    struct names sync = view->dcs.sync.standbys;
    bool covered_by_sync_names = true;
    if (plan->action != ACT_SYNC_ADD && plan->action != ACT_SYNC_REMOVE &&
        plan->action != ACT_SYNC_OFF)
        return;
    if (names_has(&sync, view->self))
        return; /* not a leader's view */
    for (size_t i = 0; i < plan->n; i++) {
        const struct step *step = &plan->steps[i];
        if (step->kind == STEP_WRITE_SYNC)
            sync = step->names;
        if (step->kind == STEP_DELETE_SYNC)
            sync.n = 0;
        if (step->kind == STEP_SET_SYNC_NAMES)
            covered_by_sync_names = step->sync_names == SYNC_NAMES_PLACEHOLDER ||
                                    names_contains_all(&step->names, &sync);
        bool protects = step->kind != STEP_WAKE_WAITERS;
        ck_assert_msg(covered_by_sync_names && protects != step->optional, "%s: %s",
                      action_name(plan->action), step_name(step->kind));
    }
}

START_TEST(names_cover_sync)
{
    every_plan(check_cover, NULL);
}
END_TEST

/* S2: a clone, and what replaces data, writes a new data id first. */
static void check_data_id(const struct view *, const struct plan *plan, void *)
{
    static const enum step_kind replaces[] = { STEP_REMOVE_DATA, STEP_BASE_BACKUP, STEP_REWIND };
    int id = find(plan, STEP_WRITE_DATA_ID);
    for (size_t i = 0; i < sizeof(replaces) / sizeof(replaces[0]); i++) {
        int at = find(plan, replaces[i]);
        if (at >= 0 && (id < 0 || id > at || plan->steps[id].optional))
            ck_abort_msg("%s: data id", step_name(replaces[i]));
    }
}

START_TEST(data_id_first)
{
    every_plan(check_data_id, NULL);
}
END_TEST

/* A key may outlive the leader: it has answered before anything of ours is stopped or gone for it. */
static void check_reached(const struct view *, const struct plan *plan, void *)
{
    static const enum step_kind gives_up[] = { STEP_REMOVE_DATA, STEP_REWIND };
    int reached = find(plan, STEP_REACH_LEADER), stop = find(plan, STEP_STOP_FAST);
    for (size_t i = 0; i < sizeof(gives_up) / sizeof(gives_up[0]); i++) {
        int at = find(plan, gives_up[i]);
        if (at < 0)
            continue;
        ck_assert(reached >= 0 && reached < at && !plan->steps[reached].optional);
        ck_assert(stop < 0 || reached < stop);
        ck_assert_str_eq(plan->steps[reached].name, plan->steps[plan->n - 1].name);
    }
}

START_TEST(leader_reached_first)
{
    every_plan(check_reached, NULL);
}
END_TEST

START_TEST(step_names)
{
    for (int kind = 0; kind < STEP_MAX; kind++)
        for (int other = 0; other < kind; other++)
            ck_assert_str_ne(step_name((enum step_kind)kind), step_name((enum step_kind)other));
}
END_TEST

static TCase *always(void)
{
    TCase *tests = tcase_create("always");
    tcase_set_timeout(tests, 30);
    tcase_add_test(tests, bounded);
    tcase_add_test(tests, every_step_is_used);
    tcase_add_test(tests, guard_deadline_first);
    tcase_add_test(tests, write_sync_is_last_before_promotion);
    tcase_add_test(tests, gone_first);
    tcase_add_test(tests, names_cover_sync);
    tcase_add_test(tests, data_id_first);
    tcase_add_test(tests, leader_reached_first);
    tcase_add_test(tests, step_names);
    return tests;
}

int main(void)
{
    Suite *suite = suite_create("core/plan_order");
    suite_add_tcase(suite, always());
    return suite_run(suite);
}
