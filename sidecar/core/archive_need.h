#pragma once
/* I2: decides when a promotion must not bypass restore_command. */
#include <stdbool.h>

#include "sidecar/core/view.h"

/* Returns true if this member may be promoted next and the archive may have commits that it
 * lacks. */
bool promotion_needs_archive(const struct view *view);
