#pragma once
/* The alarm no-primary: why this member sees no primary, and what an administrator can do. */
#include "cluster/alarm.h"
#include "sidecar/core/decide.h"

/* Called in every cycle before the decision. */
void no_primary_update_memory(struct view *view);
void no_primary_raise_alarm(struct alarms *alarms, const struct view *view,
                            const struct decision *decision);
