#include "controller/core/hosts.h"

#include <string.h>

/* Returns true if the pod is named `host` or, for the witness, "<host>-<hash>". */
static bool has_host_name(const struct pod *pod, const char *host, size_t len)
{
    return strncmp(pod->name, host, len) == 0 &&
           pod->name[len] == (pod->component == COMPONENT_WITNESS ? '-' : '\0');
}

const char *hosts_resolve_from_pods(const struct pods *pods, const char *domain, const char *host)
{
    size_t len = strcspn(host, ".");
    if (strcmp(host + len, domain) != 0)
        return NULL;
    const struct pod *best = NULL;
    for (size_t i = 0; i < pods->n; i++) {
        const struct pod *pod = &pods->pod[i];
        if (pod->ended || pod->address[0] == '\0' || !has_host_name(pod, host, len))
            continue;
        /* Two witnesses overlap during a replacement. The ready one is the etcd member. */
        if (best == NULL || pod->ready > best->ready ||
            (pod->ready == best->ready && best->deleting))
            best = pod;
    }
    return best != NULL ? best->address : "";
}
