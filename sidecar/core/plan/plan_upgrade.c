/* The plans of a major upgrade. */
#include "sidecar/core/plan/plan_build.h"

enum {
    /* pgvigil-upgrade keeps the limit of the pause itself, and then stops its servers cleanly. */
    GRACE_MS = 30000,
    STATISTICS_MS = 1000,
};

/* The stop is not urgent: the standbys and the archiver must finish (U3). But a consumer that never
 * confirms the end of WAL would delay the shutdown checkpoint until the kill, and crash recovery
 * empties unlogged tables. */
static void add_clean_stop(struct plan_builder *plan)
{
    struct step *stop = add_optional_step(plan, STEP_STOP_FAST, STOP_MS);
    stop->ends_consumers = true;
    for (size_t i = 0; i < plan->view->dcs.n_peers; i++)
        names_add(&stop->names, plan->view->dcs.peers[i].member.name);
    add_step(plan, STEP_KILL_TREE, KILL_MS);
}

/* The poolers hold their clients until the plan ends. */
void plan_upgrade(struct plan_builder *plan)
{
    const struct view *view = plan->view;
    add_checkpoint_before_stop(plan, CHECKPOINT_MS);
    add_before_stop_script(plan);
    add_pause_poolers(plan);
    add_step(plan, STEP_BEGIN_UPGRADE, QUICK_MS);
    add_clean_stop(plan);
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
