#pragma once
/* Progress lines on standard output. The sidecar logs them and shows the latest one that begins
 * with "restoring" or "replaying" in its status. */

#include "base/instant.h"

void progress_print(const char *format, ...) __attribute__((format(printf, 1, 2)));
/* Rate-limits progress lines: returns true at most every 5 s, and then updates `last`. */
bool progress_is_due(struct mono *last);
