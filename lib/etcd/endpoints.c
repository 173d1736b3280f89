/* Keeps the list of endpoints and the current one, and calls the listener of
 * etcd_set_health_listener(). */
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "etcd_internal.h"

static size_t trimmed_url_len(const char *url)
{
    size_t len = strlen(url);
    while (len > 0 && url[len - 1] == '/')
        len--;
    return len;
}

static bool same_url(const char *stored_url, const char *url)
{
    return strlen(stored_url) == trimmed_url_len(url) &&
           strncmp(stored_url, url, trimmed_url_len(url)) == 0;
}

int etcd_endpoint_find(const struct etcd *etcd, const char *url)
{
    for (int i = 0; i < LIMIT_ENDPOINTS; i++)
        if (etcd->endpoints[i] != NULL && same_url(etcd->endpoints[i], url))
            return i;
    return ETCD_ANY;
}

static bool is_listed(const char *const *endpoints, const char *stored_url)
{
    for (size_t i = 0; endpoints != NULL && endpoints[i] != NULL; i++)
        if (same_url(stored_url, endpoints[i]))
            return true;
    return false;
}

static void add_endpoint(struct etcd *etcd, const char *url)
{
    for (int i = 0; i < LIMIT_ENDPOINTS; i++) {
        if (etcd->endpoints[i] == NULL) {
            etcd->endpoints[i] = mem_strndup(url, trimmed_url_len(url));
            return;
        }
    }
}

void etcd_set_endpoints(struct etcd *etcd, const char *const *endpoints)
{
    for (int i = 0; i < LIMIT_ENDPOINTS; i++) {
        char *url = etcd->endpoints[i];
        if (url != NULL && !is_listed(endpoints, url)) {
            free(url);
            etcd->endpoints[i] = NULL;
        }
    }
    for (size_t i = 0; endpoints != NULL && endpoints[i] != NULL; i++)
        if (etcd_endpoint_find(etcd, endpoints[i]) == ETCD_ANY)
            add_endpoint(etcd, endpoints[i]);
    if (etcd_endpoint_url(etcd, etcd->current) == NULL)
        etcd->current = etcd_endpoint_after(etcd, etcd->current);
}

const char *etcd_endpoint_url(const struct etcd *etcd, int endpoint)
{
    bool in_range = endpoint >= 0 && endpoint < LIMIT_ENDPOINTS;
    return in_range ? etcd->endpoints[endpoint] : NULL;
}

int etcd_endpoint_current(const struct etcd *etcd)
{
    return etcd->current;
}

int etcd_endpoint_after(const struct etcd *etcd, int endpoint)
{
    for (int step = 1; step <= LIMIT_ENDPOINTS; step++) {
        int next = (endpoint + step) % LIMIT_ENDPOINTS;
        if (next >= 0 && etcd->endpoints[next] != NULL)
            return next;
    }
    return ETCD_ANY;
}

void etcd_endpoint_prefer(struct etcd *etcd, int endpoint)
{
    if (etcd_endpoint_url(etcd, endpoint) != NULL)
        etcd->current = endpoint;
}

void etcd_set_health_listener(struct etcd *etcd, loop_fn *fn, void *arg)
{
    etcd->health_listener = fn;
    etcd->health_listener_arg = arg;
}

void etcd_notify_health_listeners(struct etcd *etcd)
{
    if (etcd->health_listener != NULL)
        etcd->health_listener(etcd->health_listener_arg);
    if (etcd->srv_listener != NULL)
        etcd->srv_listener(etcd->srv);
}

void note_response_term(struct etcd *etcd, uint64_t term)
{
    if (term <= etcd->term)
        return;
    etcd->term = term;
    etcd_notify_health_listeners(etcd);
}

void endpoint_failed(struct etcd *etcd, int endpoint)
{
    etcd_notify_health_listeners(etcd);
    if (etcd->current == endpoint)
        etcd->current = etcd_endpoint_after(etcd, endpoint);
}
