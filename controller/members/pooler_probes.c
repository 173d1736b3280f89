#include "controller/members/pooler_probes.h"

#include <string.h>

#include "base/clean.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/url.h"
#include "controller/core/lost_pooler.h"

enum { STATUS_PORT = 8009, ANSWER_MS = POOLER_PROBE_MS * 9 / 10, EVICTION_MS = 5000 };

struct probe {
    struct pooler_probes *probes;
    char pod[LIMIT_KUBE_NAME]; /* "": the slot is free */
    struct http_call *call;
    struct pooler_contact contact;
};

struct pooler_probes {
    struct pooler_probes_spec spec;
    struct http *http;
    struct source *timer;
    struct mono answered_at, evict_at;
    struct http_call *eviction;
    char evicted[LIMIT_KUBE_NAME];
    struct probe probe[LIMIT_PODS];
};

static bool is_in_service(const struct pod *pod)
{
    return pod != NULL && pod->pooler && pod->ready && !pod->deleting && pod->address[0] != '\0';
}

static struct probe *find_probe(struct pooler_probes *probes, const char *pod)
{
    for (size_t i = 0; i < LIMIT_PODS; i++)
        if (strcmp(probes->probe[i].pod, pod) == 0)
            return &probes->probe[i];
    return NULL;
}

/* A slow agent is no failure, because PgBouncer serves without it. */
static void on_probed(void *arg, const struct http_result *result)
{
    struct probe *probe = arg;
    probe->contact.failures = result->code == ERR_UNREACHABLE ? probe->contact.failures + 1 : 0;
    if (result->code == ERR_OK)
        probe->contact.answered_at = probe->probes->answered_at =
            loop_now(probe->probes->spec.loop);
    probe->call = http_call_free(probe->call);
}

static void send_probe(struct pooler_probes *probes, const struct pod *pod)
{
    struct probe *probe = find_probe(probes, pod->name);
    if (probe == NULL)
        probe = find_probe(probes, "");
    if (probe == NULL || probe->call != NULL)
        return;
    (void)text_copy(probe->pod, sizeof(probe->pod), pod->name);
    auto_text struct text url = text_newf(LIMIT_URL, "http://");
    url_add_host(&url, pod->address);
    text_addf(&url, ":%d/liveness", STATUS_PORT);
    const struct http_request request = { .url = text_str(&url),
                                          .timeout_ms = ANSWER_MS,
                                          .new_connection = true };
    probe->call = http_start(probes->http, &request, on_probed, probe);
}

static void on_timer(void *arg)
{
    struct pooler_probes *probes = arg;
    const struct pods *pods = probes->spec.pods;
    source_arm_in(probes->timer, POOLER_PROBE_MS);
    for (struct probe *probe = probes->probe; probe < probes->probe + LIMIT_PODS; probe++) {
        if (is_in_service(pods_named(pods, probe->pod)))
            continue;
        http_call_free(probe->call);
        *probe = (struct probe){ .probes = probes };
    }
    for (size_t i = 0; i < pods->n; i++)
        if (is_in_service(&pods->pod[i]))
            send_probe(probes, &pods->pod[i]);
}

static void on_evicted(void *arg, const struct http_result *result)
{
    struct pooler_probes *probes = arg;
    struct err err;
    enum err_code code = kube_response_to_err_code(probes->spec.kube, result, &err);
    probes->evict_at =
        mono_add(loop_now(probes->spec.loop), kube_retry_ms(result, POOLER_PROBE_MS));
    probes->eviction = http_call_free(probes->eviction);
    if (code != ERR_OK) {
        log_warn("pooler: could not evict the unreachable pod %s: %s; retrying", probes->evicted,
                 err.text);
        return;
    }
    auto_text struct text text =
        text_newf(LIMIT_LOG_LINE,
                  "evicted the unreachable pod %s to take it out of the Service; check its node",
                  probes->evicted);
    log_warn("pooler: %s", text_str(&text));
    const struct kube_event_text event = { .reason = "PoolerLost",
                                           .message = text_str(&text),
                                           .warning = true };
    if (probes->spec.events != NULL)
        kube_events_add(probes->spec.events, &event);
}

static void evict(struct pooler_probes *probes, const struct pod *pod)
{
    auto_text struct text path =
        text_newf(LIMIT_PATH, "/api/v1/namespaces/%s/pods/%s/eviction", pod->namespace, pod->name);
    auto_json json_t *body =
        json_pack("{s:s,s:s,s:{s:s},s:{s:{s:s}}}", "apiVersion", "policy/v1", "kind", "Eviction",
                  "metadata", "name", pod->name, "deleteOptions", "preconditions", "uid", pod->uid);
    const struct kube_request request = {
        .method = "POST", .path = text_str(&path), .body = body, .timeout_ms = EVICTION_MS
    };
    (void)text_copy(probes->evicted, sizeof(probes->evicted), pod->name);
    probes->eviction = kube_send(probes->spec.kube, &request, on_evicted, probes);
}

void pooler_probes_evict_lost(struct pooler_probes *probes, const struct cluster_view *cluster)
{
    if (probes == NULL)
        return;
    struct mono now = loop_now(probes->spec.loop);
    for (size_t i = 0; i < LIMIT_PODS && probes->eviction == NULL; i++) {
        const struct probe *probe = &probes->probe[i];
        const struct pod *pod = pods_named(probes->spec.pods, probe->pod);
        if (is_in_service(pod) && !mono_before(now, probes->evict_at) &&
            pooler_is_lost(&probe->contact, probes->answered_at, cluster, now))
            evict(probes, pod);
    }
}

struct pooler_probes *pooler_probes_new(const struct pooler_probes_spec *spec)
{
    struct pooler_probes *probes = mem_struct(struct pooler_probes);
    probes->spec = *spec;
    probes->http = http_new(spec->loop, EVICTION_MS);
    probes->timer = loop_timer(spec->loop, on_timer, probes);
    source_arm_in(probes->timer, 0);
    return probes;
}

struct pooler_probes *pooler_probes_free(struct pooler_probes *probes)
{
    if (probes == NULL)
        return NULL;
    source_free(probes->timer);
    http_call_free(probes->eviction);
    http_free(probes->http);
    free(probes);
    return NULL;
}
