#include "controller/core/client_timeout.h"

enum { MARGIN_MS = 500 };

int64_t client_timeout_ms(const struct cluster_view *cluster)
{
    if (!cluster->known || !cluster->configured)
        return 0;
    int64_t silence_ms = cluster->short_lease_ms;
    if (silence_ms == 0 || silence_ms > cluster->ttl_ms)
        silence_ms = cluster->ttl_ms;
    return silence_ms + MARGIN_MS < CLIENT_TIMEOUT_MIN_MS ? CLIENT_TIMEOUT_MIN_MS
                                                          : silence_ms + MARGIN_MS;
}
