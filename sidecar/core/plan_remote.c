#include "sidecar/core/plan_remote.h"

#include "sidecar/core/history.h"
#include "sidecar/core/plan_build.h"
#include "sidecar/core/remote.h"

/* Deletes /sync and the confirmed position. A standby cluster acknowledges no commits, and the
 * remote primary may discard some that this cluster acknowledged earlier. */
static void add_delete_sync_keys(struct plan *plan, const struct view *view)
{
    if (view->dcs.confirmed_exists)
        add_step(plan, STEP_DROP_CONFIRMED, QUICK_MS);
    if (view->dcs.sync.exists)
        add_step(plan, STEP_DELETE_SYNC, QUICK_MS);
}

/* R1: after a clean stop every connected standby has all WAL, and the archive gets the rest. */
static void plan_start_demoted(struct plan *plan, const struct view *view)
{
    add_optional(plan, STEP_SEAL_WAL, QUICK_MS);
    add_named(plan, STEP_ARCHIVE_WAL, UNBOUNDED, REMOTE_NAME);
    plan->steps[plan->n - 1].optional = true;
    add_delete_sync_keys(plan, view);
    add_named(plan, STEP_START_STANDBY, QUICK_MS, REMOTE_NAME);
}

/* R3: /config is written first. Without it, a member whose own configuration file lacks
 * standby_cluster would be promoted. A member with a primary's data keeps the other members out of
 * the leader race, as in any cluster (S1). */
static void plan_claim_standby(struct plan *plan, const struct view *view)
{
    add_step(plan, STEP_WRITE_CONFIG, QUICK_MS);
    add_step(plan, view->pg.was_primary ? STEP_CLAIM : STEP_WRITE_INITIALIZE, QUICK_MS);
}

static void plan_standby_leader_upkeep(struct plan *plan, const struct view *view)
{
    add_delete_sync_keys(plan, view);
    if (!view->dcs.config_exists)
        add_step(plan, STEP_WRITE_CONFIG, QUICK_MS);
    if (history_key_is_outdated(view))
        add_step(plan, STEP_WRITE_HISTORY, QUICK_MS);
    if (view->pg.slots_differ)
        add_step(plan, STEP_SLOTS, QUICK_MS);
}

/* R2: a server without a fencing deadline cannot have been promoted. It keeps running when the
 * leader key is given up, so its readers stay connected. */
static bool plan_release_without_stop(struct plan *plan, const struct view *view,
                                      const struct decision *decision)
{
    if (!remote_is_unfenced(view))
        return false;
    if (plan->action == ACT_RELEASE || plan->action == ACT_HANDOVER)
        add_named(plan, STEP_RELEASE_KEY, QUICK_MS, decision->peer);
    if (plan->action == ACT_ABANDON)
        add_step(plan, STEP_REVOKE_LEASE, QUICK_MS);
    return plan->n > 0;
}

bool plan_standby_cluster(struct plan *plan, const struct view *view,
                          const struct decision *decision)
{
    enum action action = plan->action;
    bool demoted = view->lease.owns_key && view->pg.was_primary && view->pg.clean_stop;
    if (action == ACT_DEMOTE_CLUSTER) {
        add_checkpoint_before_stop(plan);
        add_stop(plan, REMOTE_DEMOTION_MS);
    } else if (action == ACT_START_STANDBY && demoted) {
        plan_start_demoted(plan, view);
    } else if (action == ACT_BOOTSTRAP && view->dcs.initialize == 0) {
        add_step(plan, STEP_CREATE_INITIALIZE,
                 QUICK_MS); /* rule_claim continues after the backup */
        add_named(plan, STEP_BASE_BACKUP, UNBOUNDED, REMOTE_NAME);
    } else if (action == ACT_CLAIM) {
        plan_claim_standby(plan, view);
    } else if (action == ACT_ACQUIRE) {
        add_step(plan, STEP_ACQUIRE_KEY, QUICK_MS);
        add_delete_sync_keys(plan, view);
    } else if (action == ACT_POST_PROMOTION && view->pg.in_recovery) {
        plan_standby_leader_upkeep(plan, view);
    } else if (action == ACT_HANDOVER && view->pg.in_recovery && !remote_is_unfenced(view)) {
        add_stop(plan, STOP_MS);
        add_named(plan, STEP_RELEASE_KEY, QUICK_MS, decision->peer);
    } else {
        return plan_release_without_stop(plan, view, decision);
    }
    return true;
}
