#include "controller/kube/cordons.h"

#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"

enum { POLL_MS = 3000, ANSWER_MS = 5000 };

struct cordons {
    struct kube *kube;
    struct pods *pods;
    const char *zone_label;
    struct http_call *call;
    size_t next_pod;
    struct mono due;
    bool complete;
};

/* Autoscalers taint a node that they are about to drain, instead of cordoning it. */
static bool is_cordoned(const json_t *node)
{
    static const char *const taints[] = { "karpenter.sh/disrupted", "karpenter.sh/disruption",
                                          "ToBeDeletedByClusterAutoscaler" };
    size_t at;
    const json_t *taint;
    json_array_foreach (json_at_path(node, "spec.taints"), at, taint)
        for (size_t i = 0; i < sizeof(taints) / sizeof(taints[0]); i++)
            if (strcmp(json_string_or_empty(taint, "key"), taints[i]) == 0)
                return true;
    return json_true_at_path(node, "spec.unschedulable");
}

static void store_node(struct cordons *cordons, const json_t *node)
{
    const char *zone =
        json_string_or_empty(json_at_path(node, "metadata.labels"), cordons->zone_label);
    for (size_t i = 0; i < cordons->pods->n; i++) {
        struct pod *pod = &cordons->pods->pod[i];
        if (strcmp(pod->node, json_text_at_path(node, "metadata.name")) != 0)
            continue;
        pod->cordoned = is_cordoned(node);
        (void)text_copy(pod->zone, sizeof(pod->zone), zone);
    }
}

static void read_next_node(struct cordons *cordons);

static void on_node(void *arg, const struct http_result *result)
{
    struct cordons *cordons = arg;
    struct err err;
    auto_json json_t *node = NULL;
    cordons->call = http_call_free(cordons->call);
    if (kube_parse_response(cordons->kube, result, "node", &node, &err) == ERR_OK)
        store_node(cordons, node);
    else
        log_debug("fleet: %s", err.text);
    cordons->due = mono_add(clock_mono(), kube_retry_ms(result, POLL_MS));
    if (kube_retry_ms(result, 0) == 0)
        read_next_node(cordons);
}

static void read_next_node(struct cordons *cordons)
{
    while (cordons->call == NULL && cordons->next_pod < cordons->pods->n) {
        const struct pod *pod = &cordons->pods->pod[cordons->next_pod++];
        bool needs_zone = pod->component == COMPONENT_WITNESS && cordons->zone_label[0] != '\0';
        if ((pod->component == COMPONENT_DATA || needs_zone) && pod->node[0] != '\0')
            cordons->call =
                kube_get(cordons->kube, ANSWER_MS, on_node, cordons, "/api/v1/nodes/%s", pod->node);
    }
    cordons->complete = cordons->call == NULL;
}

void cordons_poll(struct cordons *cordons, struct mono now)
{
    if (cordons->call != NULL || mono_before(now, cordons->due))
        return;
    cordons->next_pod = 0;
    read_next_node(cordons);
}

bool cordons_are_complete(const struct cordons *cordons)
{
    return cordons->complete;
}

struct cordons *cordons_new(struct kube *kube, struct pods *pods, const char *zone_label)
{
    struct cordons *cordons = mem_struct(struct cordons);
    cordons->kube = kube;
    cordons->pods = pods;
    cordons->zone_label = zone_label;
    return cordons;
}

struct cordons *cordons_free(struct cordons *cordons)
{
    if (cordons != NULL)
        http_call_free(cordons->call);
    free(cordons);
    return NULL;
}
