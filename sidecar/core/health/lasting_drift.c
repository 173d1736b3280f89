#include "sidecar/core/health/lasting_drift.h"

#include <stdio.h>
#include <string.h>

bool drift_publishes_sections(const struct view *view)
{
    return !view->tags.nofailover || view_self_leads(view);
}

void lasting_drift_note(struct lasting_drift *drift, const struct drift_sides sides[DRIFT_KINDS],
                        struct mono now)
{
    for (int kind = 0; kind < DRIFT_KINDS; kind++) {
        drift->sides[kind] = sides[kind];
        if (!drift_exists(&sides[kind]))
            drift->since[kind].ms = 0;
        else if (drift->since[kind].ms == 0)
            drift->since[kind] = now;
    }
}

void lasting_drift_raise_alarm(const struct lasting_drift *drift, struct mono now,
                               struct alarms *alarms)
{
    char all[ALARM_TEXT_MAX] = "", one[DRIFT_TEXT_MAX];
    for (int kind = 0; kind < DRIFT_KINDS; kind++) {
        if (drift->since[kind].ms == 0 || mono_diff(now, drift->since[kind]) < DRIFT_ALARM_MS)
            continue;
        size_t len = strlen(all);
        (void)snprintf(all + len, sizeof(all) - len, "%s%s", len > 0 ? "; " : "",
                       drift_describe((enum drift_kind)kind, &drift->sides[kind], one));
    }
    if (all[0] != '\0')
        alarm_raise(alarms, ALARM_MEMBERS_DIFFER,
                    "%s. Give the members the same files in that respect, and reload them", all);
}
