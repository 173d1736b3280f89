/* Discovers endpoints from DNS SRV records. The look-up is repeated when the records expire and
 * whenever etcd_notify_health_listeners() is called. If it finds nothing, the known endpoints stay
 * in use. */
#include <string.h>

#include "base/clean.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "etcd_internal.h"
#include "loop/detached.h"
#include "srv_records.h"

enum { RETRY_MS = 2000, REFRESH_MIN_MS = 5000, REFRESH_MAX_MS = 300000, PEER_TIMEOUT_MS = 2000 };

struct etcd_srv {
    struct etcd *etcd;
    struct srv_query query; /* parameters and result of the last look-up */
    struct detached *lookup;
    struct http_call *members;
    size_t next_peer;
    struct source *timer;
    struct mono finished; /* when the last discovery finished */
    bool finished_once;   /* a discovery has finished at least once */
    bool warned;
    char used[LIMIT_ENDPOINTS * (LIMIT_URL + 2)]; /* the endpoint list as last logged */
};

static void finish_discovery(struct etcd_srv *srv, int64_t next_lookup_ms)
{
    srv->finished_once = true;
    srv->finished = clock_mono();
    source_arm_in(srv->timer, next_lookup_ms);
}

static void fail_discovery(struct etcd_srv *srv, const char *why)
{
    bool known = etcd_endpoint_current(srv->etcd) != ETCD_ANY;
    if (!srv->warned)
        log_warn("etcd: etcd3.srv %s: %s; %s", srv->query.domain, why,
                 known ? "keeping the known endpoints" : "etcd is unreachable until this is fixed");
    srv->warned = true;
    finish_discovery(srv, known ? REFRESH_MIN_MS : RETRY_MS);
}

static void use_endpoints(struct etcd_srv *srv, const char *const *urls)
{
    auto_text struct text list = text_new(sizeof(srv->used) - 1);
    for (size_t i = 0; urls[i] != NULL; i++)
        text_addf(&list, "%s%s", i > 0 ? ", " : "", urls[i]);
    if (srv->warned || strcmp(text_str(&list), srv->used) != 0) {
        log_info("etcd: endpoints of %s: %s", srv->query.domain, text_str(&list));
        for (size_t i = 0; urls[i] != NULL; i++)
            http_resolve_ahead(srv->etcd->http, urls[i]);
    }
    text_copy(srv->used, sizeof(srv->used), text_str(&list));
    srv->warned = false;
    etcd_set_endpoints(srv->etcd, urls);
    int64_t ttl_ms = (int64_t)srv->query.ttl_s * 1000;
    finish_discovery(srv, ttl_ms < REFRESH_MIN_MS   ? REFRESH_MIN_MS
                          : ttl_ms > REFRESH_MAX_MS ? REFRESH_MAX_MS
                                                    : ttl_ms);
}

/* ---- _etcd-server records: ask a peer for the client URLs ------------------------------------ */

static void ask_next_peer_for_client_urls(struct etcd_srv *srv);

static void on_peer_member_list(void *arg, const struct http_result *result)
{
    struct etcd_srv *srv = arg;
    const char *urls[LIMIT_ENDPOINTS + 1] = { NULL };
    auto_json json_t *members = NULL;
    size_t n = 0;
    /* Member IDs are unsigned 64-bit numbers, which Jansson refuses as integers. */
    if (result->code == ERR_OK && result->status == 200)
        members = json_loadb(result->body, result->body_len, JSON_DECODE_INT_AS_REAL, NULL);
    srv->members = http_call_free(srv->members);
    for (size_t i = 0; i < json_array_size(members); i++) {
        const json_t *list = json_object_get(json_array_get(members, i), "clientURLs");
        for (size_t j = 0; j < json_array_size(list) && n < LIMIT_ENDPOINTS; j++) {
            const char *url = json_string_value(json_array_get(list, j));
            if (url != NULL && strlen(url) < LIMIT_URL &&
                (text_starts_with(url, "https://") ||
                 (!srv->query.https && text_starts_with(url, "http://"))))
                urls[n++] = url;
        }
    }
    if (n > 0)
        use_endpoints(srv, urls);
    else
        ask_next_peer_for_client_urls(srv);
}

static void ask_next_peer_for_client_urls(struct etcd_srv *srv)
{
    if (srv->next_peer == srv->query.n) {
        fail_discovery(srv, "no peer of the _etcd-server records lists client URLs; add "
                            "_etcd-client records");
        return;
    }
    auto_text struct text url =
        text_newf(2 * LIMIT_URL, "%s/members", srv->query.urls[srv->next_peer++]);
    const struct http_request request = { .url = text_str(&url),
                                          .timeout_ms = PEER_TIMEOUT_MS,
                                          .tls = srv->etcd->tls,
                                          .new_connection = true };
    srv->members = http_start(srv->etcd->http, &request, on_peer_member_list, srv);
}

/* ---- SRV look-ups ---------------------------------------------------------------------------- */

static void on_srv_records(void *arg, const void *value)
{
    struct etcd_srv *srv = arg;
    const char *urls[LIMIT_ENDPOINTS + 1] = { NULL };
    srv->query = *(const struct srv_query *)value;
    srv->lookup = detached_free(srv->lookup);
    srv->next_peer = 0;
    for (size_t i = 0; i < srv->query.n; i++)
        urls[i] = srv->query.urls[i];
    if (srv->query.n == 0)
        fail_discovery(srv, srv->query.failed ? "DNS did not answer the SRV query"
                                              : "DNS has no SRV records for etcd");
    else if (srv->query.peers)
        ask_next_peer_for_client_urls(srv);
    else
        use_endpoints(srv, urls);
}

static void start_lookup(void *arg)
{
    struct etcd_srv *srv = arg;
    srv->query.n = 0;
    srv->lookup = detached_start(srv->etcd->loop, srv_records_resolve, &srv->query,
                                 sizeof(srv->query), on_srv_records, srv);
    if (srv->lookup == NULL)
        fail_discovery(srv, "no thread is available for the look-up");
}

static void on_health_hint(void *arg)
{
    struct etcd_srv *srv = arg;
    if (srv->lookup == NULL && srv->members == NULL)
        source_arm_at(srv->timer, mono_add(srv->finished, RETRY_MS));
}

struct etcd_srv *etcd_srv_new(struct etcd *etcd, const struct etcd_config *config)
{
    struct etcd_srv *srv = mem_struct(struct etcd_srv);
    srv->etcd = etcd;
    srv->query.https = config->srv_https;
    text_copy(srv->query.domain, sizeof(srv->query.domain), config->srv);
    text_copy(srv->query.suffix, sizeof(srv->query.suffix),
              config->srv_suffix != NULL ? config->srv_suffix : "");
    srv->timer = loop_timer(etcd->loop, start_lookup, srv);
    etcd->srv_listener = on_health_hint;
    start_lookup(srv);
    return srv;
}

void etcd_srv_free(struct etcd_srv *srv)
{
    if (srv == NULL)
        return;
    srv->etcd->srv_listener = NULL;
    detached_free(srv->lookup);
    http_call_free(srv->members);
    source_free(srv->timer);
    free(srv);
}

bool etcd_is_discovering(const struct etcd *etcd)
{
    return etcd->srv != NULL && !etcd->srv->finished_once;
}
