#pragma once
/* The alarm members-differ. It waits for an hour, so that a change that is made on one member after
 * another raises none. A new sidecar begins that hour again. */
#include "base/instant.h"
#include "cluster/alarm.h"
#include "cluster/drift.h"
#include "sidecar/core/view/view.h"

enum { DRIFT_ALARM_MS = 3600000 };

struct lasting_drift {
    struct drift_sides sides[DRIFT_KINDS];
    struct mono since[DRIFT_KINDS]; /* 0: the members agree */
};

/* A member that is not meant to lead may lack a section on purpose, and publishes none. */
bool drift_publishes_sections(const struct view *view);

void lasting_drift_note(struct lasting_drift *drift, const struct drift_sides sides[DRIFT_KINDS],
                        struct mono now);
void lasting_drift_raise_alarm(const struct lasting_drift *drift, struct mono now,
                               struct alarms *alarms);
