#pragma once
/* A restore in place shares an upgrade's actions and steps. These functions name them after the
 * operation that the view shows. */
#include "sidecar/core/plan/plan.h"

const char *action_name_in(const struct view *view, enum action action);
const char *step_name_in(const struct view *view, enum step_kind kind);
