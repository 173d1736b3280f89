#pragma once
/* Resolves member host names from the pod list instead of DNS. Cluster DNS serves a replaced pod's
 * old address from its cache, and a query for a pod that has no address yet caches NXDOMAIN for the
 * members as well. No I/O. */
#include "controller/core/view.h"

/* `domain` is that of the headless Service, with a leading dot. Returns NULL for a host outside it,
 * and "" if the member has no address. */
const char *hosts_address(const struct pods *pods, const char *domain, const char *host);
