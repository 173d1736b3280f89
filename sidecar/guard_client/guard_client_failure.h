#pragma once
/* Why the last postmaster exited, for alarms. */
#include "sidecar/guard_client/guard_client.h"

/* The captured FATAL or PANIC message, else the exit status or signal. "" while a postmaster runs
 * and after a clean exit. Returns `ret_text`. */
const char *guard_failure_text(const struct guard_status *status, char ret_text[GUARD_FAILURE_MAX]);
