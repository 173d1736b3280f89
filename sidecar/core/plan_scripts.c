#include "sidecar/core/plan_scripts.h"

#include <assert.h>
#include <string.h>

enum {
    PRE_PROMOTE_MS = 300000, /* no other member can take over meanwhile */
    BEFORE_STOP_MS = 10000,  /* G2: half of the default time for a handover */
};

/* Returns the index of the first step of this kind, or plan->n if there is none. */
static size_t find_step(const struct plan *plan, enum step_kind kind)
{
    size_t at = 0;
    while (at < plan->n && plan->steps[at].kind != kind)
        at++;
    return at;
}

static void insert_step(struct plan *plan, size_t at, struct step step)
{
    assert(plan->n < LIMIT_STEPS);
    memmove(&plan->steps[at + 1], &plan->steps[at], (plan->n - at) * sizeof(step));
    plan->steps[at] = step;
    plan->n++;
}

/* L4, S4: the lease and the guard's deadline are checked after the script, and /sync is still
 * untouched if it fails. */
static void add_pre_promote(struct plan *plan)
{
    if (find_step(plan, STEP_PROMOTE) < plan->n)
        insert_step(plan, find_step(plan, STEP_GUARD_DEADLINE),
                    (struct step){ .kind = STEP_PRE_PROMOTE, .deadline_ms = PRE_PROMOTE_MS });
}

/* L2: a demotion waits for no script, and neither does a restart that a promotion is waiting for.
 * P1: the poolers are paused only after the script has run. */
static void add_before_stop(struct plan *plan, const struct view *view)
{
    size_t stop = find_step(plan, STEP_STOP_FAST), pause = find_step(plan, STEP_PAUSE_POOLERS);
    if (stop == plan->n || plan->action == ACT_DEMOTE || plan->action == ACT_BYPASS_ARCHIVE)
        return;
    int64_t limit_ms = view->policy.primary_stop_timeout_ms;
    if (limit_ms == 0 || (view->guard.stop_requested && limit_ms > BEFORE_STOP_MS))
        limit_ms = BEFORE_STOP_MS;
    insert_step(
        plan, pause < stop ? pause : stop,
        (struct step){ .kind = STEP_BEFORE_STOP, .deadline_ms = limit_ms, .optional = true });
}

/* The /failover request is cleared because other members would wait for the requested candidate,
 * whose pre_promote script has just failed. */
static void add_clear_failover_request(struct plan *plan, const struct view *view)
{
    if (plan->action == ACT_RELEASE && view->dcs.failover.exists && view_pre_promote_failed(view))
        insert_step(plan, 0,
                    (struct step){ .kind = STEP_CLEAR_FAILOVER,
                                   .deadline_ms = view->policy.ttl_ms / 4,
                                   .optional = true });
}

/* S1: only a synchronous standby has every commit of a primary that is killed before it has shut
 * down. */
static void apply_primary_stop_timeout(struct plan *plan, const struct view *view)
{
    int64_t limit_ms = view->policy.primary_stop_timeout_ms;
    bool hands_over = plan->action == ACT_HANDOVER;
    if (limit_ms == 0 || !view->policy.sync_on || (!hands_over && plan->action != ACT_DEMOTE))
        return;
    for (size_t i = 0; i < plan->n; i++) {
        struct step *step = &plan->steps[i];
        bool stops = step->kind == STEP_STOP_FAST;
        bool shortens = (stops || step->kind == STEP_CHECKPOINT) && limit_ms < step->deadline_ms;
        if (shortens || (stops && hands_over))
            step->deadline_ms = limit_ms;
    }
}

void plan_add_scripts(struct plan *plan, const struct view *view)
{
    apply_primary_stop_timeout(plan, view);
    add_clear_failover_request(plan, view);
    if (view->policy.pre_promote)
        add_pre_promote(plan);
    if (view->policy.before_stop && view->pg.state == PG_UP)
        add_before_stop(plan, view);
}

enum await script_await(const struct view *view, enum step_kind kind)
{
    if (!view->guard.tree_alive || view->pg.state == PG_STOPPING)
        return AWAIT_FAILED;
    if (kind == STEP_BEFORE_STOP)
        return AWAIT_YES;
    bool lost = !view->lease.owns_key || (view->lease.held_once && !view_holds_lease(view));
    return lost || view->guard.stop_requested ? AWAIT_FAILED : AWAIT_YES;
}
