#pragma once
/* Progress lines on standard output. The sidecar logs them and shows the latest one that begins with
 * "restoring" or "replaying" in its status. */
#include <stdbool.h>

#include "base/instant.h"

void say(const char *format, ...) __attribute__((format(printf, 1, 2)));
/* True at most once every few seconds; `last` remembers when. */
bool say_is_due(struct mono *last);
