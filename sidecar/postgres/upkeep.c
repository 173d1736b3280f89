#include "sidecar/postgres/upkeep.h"

bool upkeep_set_role(struct upkeep *upkeep, enum task_role role)
{
    bool changed = role != upkeep->role;
    upkeep->role = role;
    return changed;
}

bool upkeep_is_due(const struct upkeep *upkeep, struct mono now)
{
    bool busy = upkeep->work != NULL || (upkeep->session != NULL && session_busy(upkeep->session));
    return !busy && !mono_before(now, upkeep->due);
}

void upkeep_schedule_in(struct upkeep *upkeep, int64_t ms)
{
    upkeep->due = mono_add(loop_now(upkeep->server->loop), ms);
}

void upkeep_cancel(struct upkeep *upkeep)
{
    upkeep->work = source_free(upkeep->work);
    if (upkeep->session != NULL)
        session_close(upkeep->session);
}

void upkeep_done(struct upkeep *upkeep)
{
    source_free(upkeep->work);
    session_free(upkeep->session);
}
