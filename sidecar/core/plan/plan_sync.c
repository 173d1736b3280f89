/* Plans that change the set of synchronous standbys (docs/internals/design.md, "Synchronous
 * replication"). */
#include "sidecar/core/plan/plan_build.h"
#include "sidecar/core/sync/quorum.h"
#include "sidecar/core/sync/sync.h"

/* Adds a WAL write that prompts the standbys to reply. If all backends are waiting for a reply,
 * nothing else prompts one until the next keepalive, seconds later. */
static void add_wake_waiters(struct plan_builder *plan, const struct names *names)
{
    add_step_with_standbys(plan, STEP_WAKE_WAITERS, PROBE_MS, names)->optional = true;
}

static bool changes_voters(const struct plan_builder *plan)
{
    return plan->decision->names.n > 0 && quorum_in_use(plan->view);
}

/* Changes the standbys or the k of "ANY k" (S8). First writes a rule to /sync that holds under both
 * the old and the new setting, which also fails any delayed write of an earlier change. Writes the
 * new rule once the old setting can acknowledge no commit and enough standbys have caught up. */
static void plan_quorum_change(struct plan_builder *plan)
{
    const struct view *view = plan->view;
    const struct decision *decision = plan->decision;
    const struct names *voters = &decision->names;
    const struct commit_rule target = sync_names_commit_rule(voters, decision->any);
    const struct commit_rule interim = quorum_interim_rule(view, &target);
    bool guarantees_more = !commit_rule_equal(&interim, &target);
    add_step_with_quorum(plan, STEP_WRITE_SYNC, QUICK_MS, &interim.names, interim.needed);
    if (view->pg.primary.sync_names == SYNC_NAMES_EMPTY)
        add_step(plan, STEP_VERIFY_COMMIT_COMPLETES, PROBE_MS);
    add_set_sync_names(plan, SYNC_NAMES_PLACEHOLDER, voters);
    add_step(plan, STEP_VERIFY_COMMIT_WAITS, PROBE_MS);
    if (guarantees_more)
        add_step(plan, STEP_READ_FLUSH, QUICK_MS);
    add_step_with_quorum(plan, STEP_SET_SYNC_NAMES, QUICK_MS, voters, decision->any)->sync_names =
        SYNC_NAMES_LIST;
    enum step_kind await = guarantees_more ? STEP_AWAIT_SYNC : STEP_AWAIT_SYNC_NAMES;
    add_step_with_quorum(plan, await, SYNC_MS, voters, decision->any)->sync_names = SYNC_NAMES_LIST;
    add_step_with_quorum(plan, STEP_WAKE_WAITERS, PROBE_MS, voters, decision->any)->optional = true;
    if (guarantees_more)
        add_step_with_quorum(plan, STEP_WRITE_SYNC, QUICK_MS, voters, decision->any);
}

/* Removes a standby from /sync first, and then from synchronous_standby_names (S2). The parameter
 * is emptied only after a /sync write of this same plan has succeeded.
 *
 * Each WAL sender reloads on its own. One that has reloaded needs fewer standbys, and may count a
 * removed standby, whose WAL sender still shows its old priority, in place of one that stays. If
 * two or more stay, all priorities are therefore first brought to 0, as when adding a standby. A
 * single standby can release commits only by itself. */
void plan_sync_remove(struct plan_builder *plan)
{
    const struct decision *decision = plan->decision;
    if (changes_voters(plan)) {
        plan_quorum_change(plan);
        return;
    }
    add_step_with_standbys(plan, STEP_WRITE_SYNC, QUICK_MS, &decision->names);
    if (decision->names.n > 1) {
        add_set_sync_names(plan, SYNC_NAMES_PLACEHOLDER, &decision->names);
        add_step(plan, STEP_VERIFY_COMMIT_WAITS, PROBE_MS);
    }
    enum sync_names_kind kind = sync_names_kind_for(plan->view, &decision->names);
    add_set_sync_names(plan, kind, &decision->names);
    add_step_with_standbys(plan, STEP_AWAIT_SYNC_NAMES, QUICK_MS, &decision->names)->sync_names =
        kind;
    if (decision->names.n > 0)
        add_wake_waiters(plan, &decision->names);
}

/* A standby is always added by way of the placeholder name, which makes every commit wait (S2). If
 * the parameter is empty, a probe commit must first return without waiting. With the placeholder
 * set, a probe commit must wait and every WAL sender must have sync_priority 0. The plan then reads
 * the flush LSN, sets the real names, and waits until each standby is synchronous and has flushed
 * that LSN. Only then does it write /sync. */
void plan_sync_add(struct plan_builder *plan)
{
    const struct view *view = plan->view;
    const struct decision *decision = plan->decision;
    const struct names no_standbys = { .n = 0 };
    if (changes_voters(plan)) {
        plan_quorum_change(plan);
        return;
    }
    if (view->pg.primary.sync_names == SYNC_NAMES_EMPTY)
        add_step(plan, STEP_VERIFY_COMMIT_COMPLETES, PROBE_MS);
    add_set_sync_names(plan, SYNC_NAMES_PLACEHOLDER, &no_standbys);
    add_step(plan, STEP_VERIFY_COMMIT_WAITS, PROBE_MS);
    add_step(plan, STEP_READ_FLUSH, QUICK_MS);
    add_set_sync_names(plan, SYNC_NAMES_LIST, &decision->names);
    add_step_with_standbys(plan, STEP_AWAIT_SYNC, SYNC_MS, &decision->names);
    add_wake_waiters(plan, &decision->names);
    add_step_with_standbys(plan, STEP_WRITE_SYNC, QUICK_MS, &decision->names);
}

void plan_sync_wake(struct plan_builder *plan)
{
    add_step_with_quorum(plan, STEP_WAKE_WAITERS, PROBE_MS, &plan->decision->names,
                         plan->decision->any);
}

void plan_sync_off(struct plan_builder *plan)
{
    const struct names no_standbys = { .n = 0 };
    if (plan->view->dcs.sync.exists)
        add_step(plan, STEP_DELETE_SYNC, QUICK_MS);
    add_set_sync_names(plan, SYNC_NAMES_EMPTY, &no_standbys);
}

/* Deletes /sync and the confirmed position. A standby cluster acknowledges no commits, and the
 * remote primary may discard some that this cluster acknowledged earlier. */
void add_delete_sync_keys(struct plan_builder *plan)
{
    const struct view *view = plan->view;
    if (view->dcs.confirmed_exists)
        add_step(plan, STEP_DROP_CONFIRMED, QUICK_MS);
    if (view->dcs.sync.exists)
        add_step(plan, STEP_DELETE_SYNC, QUICK_MS);
}
