#include "sidecar/core/plan_sync.h"

#include "sidecar/core/plan_build.h"
#include "sidecar/core/quorum.h"
#include "sidecar/core/sync.h"

/* Backends wait until a standby answers. Where all of them wait nothing new is sent that it could answer
 * to, until the next keepalive seconds later. */
static void add_wake(struct plan *plan, const struct names *names)
{
    add_names(plan, STEP_WAKE_WAITERS, PROBE_MS, names);
    plan->steps[plan->n - 1].optional = true;
}

/* S2: "shrink /sync first, then SSN"; "SSN is emptied only after a /sync write of this very shrink has
 * succeeded".
 *
 * Each walsender reloads on its own. One that has reloaded needs fewer standbys, and counts a removed one
 * whose walsender still shows its old priority in place of one that stays. So if two or more stay, all
 * priorities are first brought to 0, as for a growth. A single standby releases commits only by itself. */
static void plan_sync_shrink(struct plan *plan, const struct view *view,
                             const struct decision *decision)
{
    add_names(plan, STEP_WRITE_SYNC, QUICK_MS, &decision->names);
    if (decision->names.n > 1) {
        add_ssn(plan, SSN_NOBODY, &decision->names);
        add(plan, STEP_PROBE_WAITS, PROBE_MS);
    }
    add_ssn(plan, sync_ssn_for(view, &decision->names), &decision->names);
    add(plan, STEP_AWAIT_SSN_SHOWN, QUICK_MS)->ssn = sync_ssn_for(view, &decision->names);
    plan->steps[plan->n - 1].names = decision->names;
    if (decision->names.n > 0)
        add_wake(plan, &decision->names);
}

/* S2: "Every growth goes by way of the name that nobody has: see a probe commit not wait (from empty),
 * set that name, see it wait and every walsender at sync_priority 0, read the LSN, set the real names",
 * wait for each to be sync beyond that LSN, and only then grow /sync. */
static void plan_sync_grow(struct plan *plan, const struct view *view,
                           const struct decision *decision)
{
    const struct names nobody = { .n = 0 };
    if (view->pg.ssn == SSN_EMPTY)
        add(plan, STEP_PROBE_FREE, PROBE_MS);
    add_ssn(plan, SSN_NOBODY, &nobody);
    add(plan, STEP_PROBE_WAITS, PROBE_MS);
    add(plan, STEP_READ_FLUSH, QUICK_MS);
    add_ssn(plan, SSN_NAMES, &decision->names);
    add_names(plan, STEP_AWAIT_SYNC, SYNC_MS, &decision->names);
    add_wake(plan, &decision->names);
    add_names(plan, STEP_WRITE_SYNC, QUICK_MS, &decision->names);
}

/* S8: /sync first promises only what holds under both the old and the new names. It promises more once
 * no commit can be acknowledged under the old ones, and enough voters have all that were. The first write
 * also makes any delayed write of an earlier change fail. */
static void plan_quorum(struct plan *plan, const struct view *view, const struct decision *decision)
{
    const struct names *voters = &decision->names;
    const struct commit_rule target = ssn_rule(voters, decision->any);
    const struct commit_rule interim = quorum_interim(view, &target);
    bool promises_more = !commit_rule_equal(&interim, &target);
    add_rule(plan, STEP_WRITE_SYNC, QUICK_MS, &interim.names, interim.needed);
    if (view->pg.ssn == SSN_EMPTY)
        add(plan, STEP_PROBE_FREE, PROBE_MS);
    add_ssn(plan, SSN_NOBODY, voters);
    add(plan, STEP_PROBE_WAITS, PROBE_MS);
    if (promises_more)
        add(plan, STEP_READ_FLUSH, QUICK_MS);
    add_rule(plan, STEP_SET_SSN, QUICK_MS, voters, decision->any)->ssn = SSN_NAMES;
    enum step_kind await = promises_more ? STEP_AWAIT_SYNC : STEP_AWAIT_SSN_SHOWN;
    add_rule(plan, await, SYNC_MS, voters, decision->any)->ssn = SSN_NAMES;
    add_rule(plan, STEP_WAKE_WAITERS, PROBE_MS, voters, decision->any)->optional = true;
    if (promises_more)
        add_rule(plan, STEP_WRITE_SYNC, QUICK_MS, voters, decision->any);
}

static void plan_sync_off(struct plan *plan, const struct view *view)
{
    const struct names nobody = { .n = 0 };
    if (view->store.sync.exists)
        add(plan, STEP_DELETE_SYNC, QUICK_MS);
    add_ssn(plan, SSN_EMPTY, &nobody);
}

void plan_sync(struct plan *plan, const struct view *view, const struct decision *decision)
{
    bool changes_set = decision->action == ACT_SYNC_SHRINK || decision->action == ACT_SYNC_GROW;
    if (changes_set && decision->names.n > 0 && quorum_in_use(view))
        plan_quorum(plan, view, decision);
    else if (decision->action == ACT_SYNC_SHRINK)
        plan_sync_shrink(plan, view, decision);
    else if (decision->action == ACT_SYNC_GROW)
        plan_sync_grow(plan, view, decision);
    else if (decision->action == ACT_SYNC_WAKE)
        add_rule(plan, STEP_WAKE_WAITERS, PROBE_MS, &decision->names, decision->any);
    else
        plan_sync_off(plan, view);
}
