/* The plans of a major upgrade. */
#include "sidecar/core/plan/plan_build.h"

enum {
    /* pgvigil-upgrade keeps the limit of the pause itself, and then stops its servers cleanly. */
    GRACE_MS = 30000,
    STATISTICS_MS = 1000,
};

/* The stop is not urgent: logical WAL senders and the archiver must finish (U3). The poolers hold
 * their clients until the plan ends. */
void plan_upgrade(struct plan_builder *plan)
{
    const struct view *view = plan->view;
    add_checkpoint_before_stop(plan, CHECKPOINT_MS);
    add_before_stop_script(plan);
    add_pause_poolers(plan);
    add_step(plan, STEP_BEGIN_UPGRADE, QUICK_MS);
    add_stop_and_kill(plan, STOP_MS);
    add_step(plan, STEP_PG_UPGRADE, view->dcs.upgrade.max_pause_ms + GRACE_MS);
    add_step(plan, STEP_COMMIT_UPGRADE, QUICK_MS);
    add_step(plan, STEP_INSTALL_UPGRADE, KILL_MS);
    add_step(plan, STEP_GUARD_DEADLINE, view->policy.ttl_ms);
    add_step(plan, STEP_START_PRIMARY, QUICK_MS);
    add_step(plan, STEP_AWAIT_PRIMARY, view->policy.ttl_ms);
    add_optional_step(plan, STEP_AWAIT_STATISTICS, STATISTICS_MS);
}

void plan_settle_upgrade(struct plan_builder *plan)
{
    static const enum step_kind steps[] = {
        [STAGE_LINKING] = STEP_UNDO_UPGRADE,
        [STAGE_INSTALLING] = STEP_INSTALL_UPGRADE,
        [STAGE_KEEPING] = STEP_KEEP_OLD_DATA,
        [STAGE_RETURNING] = STEP_RETURN_OLD_DATA,
    };
    add_step(plan, steps[plan->decision->stage], KILL_MS);
}
