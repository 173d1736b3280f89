#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "etcd_internal.h"

struct etcd *etcd_new(struct loop *loop, struct http *http, const struct etcd_config *config)
{
    struct etcd *etcd = mem_struct(struct etcd);
    etcd->loop = loop;
    etcd->http = http;
    etcd->tls = config->tls;
    etcd->managed = config->managed;
    etcd->current = ETCD_ANY;
    etcd_set_endpoints(etcd, config->endpoints);
    etcd_set_login(etcd, config->user, config->password);
    if (config->srv != NULL)
        etcd->srv = etcd_srv_new(etcd, config);
    return etcd;
}

static void clear_credentials(struct etcd *etcd)
{
    if (etcd->password != NULL)
        explicit_bzero(etcd->password, strlen(etcd->password));
    free(etcd->password);
    free(etcd->user);
    login_discard_token(etcd);
}

struct etcd *etcd_free(struct etcd *etcd)
{
    if (etcd == NULL)
        return NULL;
    etcd_srv_free(etcd->srv);
    while (etcd->first != NULL)
        etcd_call_free(etcd->first);
    for (int i = 0; i < LIMIT_ENDPOINTS; i++)
        free(etcd->endpoints[i]);
    clear_credentials(etcd);
    free(etcd);
    return NULL;
}

void etcd_set_login(struct etcd *etcd, const char *user, const char *password)
{
    char *new_user = mem_strdup(user);
    char *new_password = mem_strdup(password);
    clear_credentials(etcd);
    etcd->user = new_user;
    etcd->password = new_password;
}

uint64_t etcd_request_count(const struct etcd *etcd)
{
    return etcd->requests;
}
