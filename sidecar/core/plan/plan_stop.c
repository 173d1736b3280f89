/* The steps that precede a planned stop. */
#include "sidecar/core/plan/plan_build.h"

void add_checkpoint_before_stop(struct plan_builder *plan, int64_t deadline_ms)
{
    add_optional_step(plan, STEP_CHECKPOINT, deadline_ms)->urgent = true;
}

void add_before_stop_script(struct plan_builder *plan)
{
    const struct view *view = plan->view;
    if (!view->policy.before_stop || view->pg.state != PG_UP)
        return;
    int64_t limit_ms = view->policy.primary_stop_timeout_ms;
    if (limit_ms == 0 || (view->guard.stop_requested && limit_ms > BEFORE_STOP_MS))
        limit_ms = BEFORE_STOP_MS;
    add_optional_step(plan, STEP_BEFORE_STOP, limit_ms);
}

/* Adds a step that pauses the poolers before a planned stop. Its failure is ignored (P1). */
void add_pause_poolers(struct plan_builder *plan)
{
    const struct view *view = plan->view;
    if (view->policy.pooler_pause_ms > 0)
        add_optional_step(plan, STEP_PAUSE_POOLERS, view->policy.pooler_pause_ms);
}

void add_planned_stop(struct plan_builder *plan, int64_t deadline_ms)
{
    add_before_stop_script(plan);
    add_stop_and_kill(plan, deadline_ms);
}

/* Before a clean shutdown, a synchronous standby asks to leave /sync and waits up to 2 s for the
 * primary to remove it (S5). If `required` is set, it waits up to one ttl, and a timeout fails the
 * plan. */
void add_leave_sync(struct plan_builder *plan, bool required)
{
    const struct view *view = plan->view;
    if (!names_has(&view->dcs.sync.standbys, view->self))
        return;
    add_step(plan, STEP_REQUEST_SYNC_REMOVAL, QUICK_MS)->optional = !required;
    add_step(plan, STEP_AWAIT_SYNC_REMOVAL, required ? view->policy.ttl_ms : SYNC_REMOVAL_MS)
        ->optional = !required;
}
