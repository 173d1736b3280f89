#pragma once
/* The alarms that follow from the view and the decision alone. */
#include "cluster/alarm.h"
#include "sidecar/core/decide.h"

void alarms_from_view(struct alarms *alarms, const struct view *view,
                      const struct decision *decision);
