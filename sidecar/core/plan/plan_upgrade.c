/* The plans of a major upgrade and of a restore in place. */
#include "sidecar/core/plan/plan_build.h"
#include "sidecar/core/sync/sync.h"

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

/* `work` fills the new data directory. */
static void add_replacement(struct plan_builder *plan, enum step_kind work, int64_t deadline_ms)
{
    add_step(plan, STEP_BEGIN_UPGRADE, QUICK_MS);
    add_clean_stop(plan);
    add_step(plan, work, deadline_ms);
    add_step(plan, STEP_COMMIT_UPGRADE, QUICK_MS);
    add_step(plan, STEP_INSTALL_UPGRADE, KILL_MS);
}

/* In strict mode, commits wait for the first clone. */
static void add_start(struct plan_builder *plan)
{
    const struct view *view = plan->view;
    add_step(plan, STEP_GUARD_DEADLINE, view->policy.ttl_ms);
    add_step(plan, STEP_START_PRIMARY, LAUNCH_MS)->sync_names =
        sync_names_kind_for(view, &(struct names){ .n = 0 });
    add_step(plan, STEP_AWAIT_PRIMARY, view->policy.ttl_ms);
}

/* The poolers hold their clients until the plan ends. */
void plan_upgrade(struct plan_builder *plan)
{
    const struct view *view = plan->view;
    add_checkpoint_before_stop(plan, CHECKPOINT_MS);
    add_before_stop_script(plan);
    add_pause_poolers(plan);
    add_replacement(plan, STEP_PG_UPGRADE, view->dcs.upgrade.max_pause_ms + GRACE_MS);
    add_start(plan);
    add_optional_step(plan, STEP_AWAIT_STATISTICS, STATISTICS_MS);
}

/* The poolers disconnect their clients instead of pausing. Without a leader, the commit leaves this
 * member as the only candidate of an ordinary leader race. */
void plan_restore(struct plan_builder *plan)
{
    const struct view *view = plan->view;
    bool leads = !view->dcs.upgrade.restore.leaderless;
    if (leads)
        add_checkpoint_before_stop(plan, CHECKPOINT_MS);
    if (view->guard.tree_alive)
        add_before_stop_script(plan);
    add_replacement(plan, STEP_RESTORE, UNBOUNDED);
    if (leads)
        add_start(plan);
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
