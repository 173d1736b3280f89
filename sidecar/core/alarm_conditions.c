#include "sidecar/core/alarm_conditions.h"

#include "sidecar/core/promotion.h"
#include "sidecar/core/replay_stall.h"
#include "sidecar/core/stall.h"
#include "sidecar/core/sync.h"

void alarms_from_view(struct alarms *alarms, const struct view *view,
                      const struct decision *decision)
{
    const struct peer *stalled = view->pg.state == PG_UP ? sync_stalled(view) : NULL;
    promotion_raise_alarm(alarms, view);
    stall_raise_alarm(alarms, view);
    if (decision->needs_reinit)
        alarm_raise(alarms, ALARM_REINIT_REQUIRED, "%s", decision->reason);
    replay_raise_alarm(alarms, view, decision);
    if (stalled == NULL)
        return;
    if (stalled->replay_owed)
        alarm_raise(
            alarms, ALARM_SYNC_STALLED,
            "standby %s is not replaying WAL that remote_apply commits wait for, so it cannot serve as a "
            "synchronous standby; resume its replay or cancel the query that blocks it",
            stalled->member.name);
    else
        alarm_raise(
            alarms, ALARM_SYNC_STALLED,
            "commits are waiting for standby %s, which is not confirming WAL; check its node, disk and network",
            stalled->member.name);
}
