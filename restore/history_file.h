#pragma once
/* Corrects the text of a timeline history file. Does no I/O. */

#include "base/text.h"

/* Corrects the parent in a new timeline's history file; returns false if it is already right.
 * PostgreSQL names recovery_target_timeline as the parent, even if recovery reached its target
 * before that timeline began. `to` receives the history with the timeline actually reached. */
bool history_file_fix_parent(const char *text, struct text *to);
