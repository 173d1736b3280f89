#pragma once
/* Corrects the text of a timeline history file. Does no I/O. */
#include <stdbool.h>

#include "base/text.h"

/* PostgreSQL names the timeline that recovery was to follow as the new one's parent, even if it
 * reached its target before that timeline began. If so, this writes the history that a recovery
 * along the target's own timeline would have written, and returns true. */
bool history_file_fix_parent(const char *text, struct text *to);
