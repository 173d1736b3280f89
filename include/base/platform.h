#pragma once
/* Where the program runs, for remedies that differ under the Helm chart. */
#include <stdlib.h>

static inline bool platform_is_kubernetes(void)
{
    return getenv("KUBERNETES_SERVICE_HOST") != NULL;
}
