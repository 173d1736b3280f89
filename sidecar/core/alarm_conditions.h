#pragma once
/* Raises the alarms that depend only on the view and the decision. */
#include "cluster/alarm.h"
#include "sidecar/core/decide.h"

void alarms_from_view(struct alarms *alarms, const struct view *view,
                      const struct decision *decision);
