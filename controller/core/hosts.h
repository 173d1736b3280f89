#pragma once
/* Resolves member host names from the pod list instead of DNS. Cluster DNS serves a replaced pod's
 * old address from its cache, and a query for a pod that has no address yet caches NXDOMAIN for the
 * members as well. No I/O. */
#include "controller/core/view.h"

/* Returns the IP address of the pod for `host`, "" if it has none, or NULL if `host` is outside
 * `domain`, which is the headless Service's domain with a leading dot. */
const char *hosts_resolve_from_pods(const struct pods *pods, const char *domain, const char *host);
