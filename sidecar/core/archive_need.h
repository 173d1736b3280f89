#pragma once
/* I2: when restore_command must not be bypassed. */
#include <stdbool.h>

#include "sidecar/core/view.h"

/* This member may be promoted next, and nothing proves that the archive has no commits that it lacks. */
bool promotion_needs_archive(const struct view *view);
