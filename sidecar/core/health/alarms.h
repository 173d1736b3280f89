#pragma once
/* Raises the alarms that depend only on the view and the decision. Decides when an alarm is logged
 * and recorded as an event, so that a retry loop or a changing counter does not flood either. */
#include "base/instant.h"
#include "cluster/alarm.h"
#include "sidecar/core/decide.h"

/* The start of the operation-failed message that only lists possible causes. */
#define ALARM_NOT_STREAMING "not streaming from "

/* True if the alarm says nothing beyond a more specific one that is active. It remains a metric, but
 * is not shown, because its general advice may not fit the cause. */
bool alarm_is_superseded(const struct alarms *alarms, enum alarm_code code);

void alarms_from_view(struct alarms *alarms, const struct view *view,
                      const struct decision *decision);

struct alarm_history {
    struct alarms announced;
    bool active[ALARM_MAX];
    struct mono changed_at[ALARM_MAX];
};

enum alarm_change { ALARM_CHANGE_NONE, ALARM_CHANGE_RAISED, ALARM_CHANGE_CLEARED };

/* Returns the change to announce for this alarm. Call it once per cycle for each code. */
enum alarm_change alarm_change(struct alarm_history *history, const struct alarms *alarms,
                               enum alarm_code code, struct mono now);
