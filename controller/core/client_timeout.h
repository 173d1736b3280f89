#pragma once
/* Decides how long a client should wait for a server whose node is silent. No I/O. */
#include "controller/core/view.h"

enum { CLIENT_TIMEOUT_MIN_MS = 2500, CLIENT_TIMEOUT_DEFAULT_MS = 5500 };

/* Returns slightly more than the longest silence that the primary survives: a shorter timeout would
 * end sessions that can continue, and a longer one would add to a failover. Returns 0 while the
 * settings are unknown. */
int64_t client_timeout_ms(const struct cluster_view *cluster);
