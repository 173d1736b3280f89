#include "sidecar/core/lease/guard_watch.h"

enum { OVERDUE_MS = 500 }; /* killed processes exit within this time, unless a disk hangs */

void guard_watch_update(struct guard_watch *watch, const struct view *view,
                        struct guard_facts facts, enum action running, struct effects *effects)
{
    bool unconfirmed = view->lease.owns_key && !view->lease.fencing_suspended &&
                       !view->guard.gone && (!view->guard.connected || facts.dying);
    if (!unconfirmed)
        watch->silent_since = MONO_NEVER;
    else if (mono_before(view->now, watch->silent_since))
        watch->silent_since = view->now;
    bool overdue = unconfirmed && mono_diff(view->now, watch->silent_since) > OVERDUE_MS;
    effects->guard_silent = overdue && !watch->overdue;
    watch->overdue = overdue;
    /* A guard exits by itself after ACT_STOPPED has reported the handover to it. */
    bool exits = view->memory.handed_over || running == ACT_STOPPED;
    effects->replace_guard = view->guard.dead && facts.ours && !exits;
    watch->renewal_suspended = overdue || effects->replace_guard;
}

bool guard_watch_report_is_pending(const struct guard_watch *watch)
{
    return !mono_is_never(watch->silent_since) && !watch->overdue;
}
