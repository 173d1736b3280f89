#include "sidecar/core/alarm_change.h"

#include "base/text.h"

enum { DEBOUNCE_MS = 3000 };

enum alarm_change alarm_change(struct alarm_history *history, const struct alarms *alarms,
                               enum alarm_code code, struct mono now)
{
    bool active = alarm_active(alarms, code);
    if (active != history->active[code])
        history->changed_at[code] = now;
    history->active[code] = active;
    if (text_equal_ignoring_numbers(history->announced.message[code], alarms->message[code]))
        return ALARM_CHANGE_NONE;
    /* A failed operation usually succeeds on the next attempt, and a cleared alarm may return. */
    bool transient = !active || code == ALARM_OPERATION_FAILED;
    if (transient && mono_diff(now, history->changed_at[code]) < DEBOUNCE_MS)
        return ALARM_CHANGE_NONE;
    (void)text_copy(history->announced.message[code], ALARM_TEXT_MAX, alarms->message[code]);
    return active ? ALARM_CHANGE_RAISED : ALARM_CHANGE_CLEARED;
}
