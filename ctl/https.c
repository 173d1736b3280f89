/* Decides whether a protected request must use HTTPS although its URL is http. A
 * failed handshake never decides that, because anyone on the network can cause one. */
#include "base/clean.h"
#include "base/url.h"
#include "cluster/tls_json.h"
#include "ctl/ctl.h"
#include "json/json.h"

char *ctl_url_with_path(const char *api_url, const char *path)
{
    struct text url = text_new(LIMIT_PATH);
    (void)url_with_path(&url, api_url, path);
    return text_take(&url);
}

void ctl_note_https(struct ctl *ctl, const struct etcd_range_result *keys)
{
    if (ctl->takes_https == NULL)
        ctl->takes_https = json_object();
    for (size_t i = 0; i < keys->n_kvs; i++) {
        auto_json json_t *key = json_parse_or_null(keys->kvs[i].value, keys->kvs[i].value_len);
        const char *api_url = json_string_at(key, "api_url");
        if (api_url == NULL)
            continue;
        auto_free char *origin = ctl_url_with_path(api_url, "/");
        json_object_set_new(ctl->takes_https, origin, json_boolean(tls_key_takes_https(key)));
    }
}

bool ctl_needs_https(const struct ctl *ctl, const char *url)
{
    auto_free char *origin = ctl_url_with_path(url, "/");
    const json_t *announced = json_object_get(ctl->takes_https, origin);
    return announced != NULL ? json_is_true(announced) : ctl->assumes_https;
}
