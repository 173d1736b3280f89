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
