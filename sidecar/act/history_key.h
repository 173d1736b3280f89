#pragma once
/* The value of /history: the timelines of the running primary, with the times and leaders that are
 * known. */
#include <stddef.h>

#include "base/text.h"
#include "sidecar/core/view/view.h"
#include "sidecar/observe/cluster.h"

/* Formats the value of /history. `file` is the content of the timeline history file if the view
 * holds only its last entries, else NULL. `max` is max_timelines_history. */
void history_key_format(const struct cluster *cluster, const struct view *view, const char *file,
                        size_t max, struct text *to);
