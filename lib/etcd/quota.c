#include "etcd/quota.h"

#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "etcd_internal.h"

struct http_call *etcd_quota_request(struct etcd *etcd, struct etcd_options options,
                                     http_done_fn *done, void *arg)
{
    const char *endpoint = etcd_endpoint_url(etcd, options.endpoint);
    if (endpoint == NULL)
        return NULL;
    auto_text struct text url = text_newf(LIMIT_PATH, "%s/metrics", endpoint);
    const struct http_request request = { .url = text_str(&url),
                                          .timeout_ms = options.timeout_ms,
                                          .tls = etcd->tls,
                                          .new_connection = true };
    return http_start(etcd->http, &request, done, arg);
}

int64_t etcd_quota_parse(const struct http_result *result)
{
    static const char name[] = "\netcd_server_quota_backend_bytes ";
    const char *sample =
        result->code == ERR_OK && result->body != NULL ? strstr(result->body, name) : NULL;
    double bytes = sample != NULL ? strtod(sample + strlen(name), NULL) : 0;
    return bytes >= 0 && bytes < (double)INT64_MAX ? (int64_t)bytes : -1;
}
