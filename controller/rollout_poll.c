/* Polls the StatefulSet, the witness's Deployment and the data pods' nodes, one at a time. */
#include <string.h>

#include "base/clean.h"
#include "base/log.h"
#include "controller/rollout_runner_internal.h"

#define REVISION_ANNOTATION "metadata.annotations.pgvigil/revision"

enum { POLL_MS = 3000, ANSWER_MS = 5000 };

/* Returns true if the object's status reflects its latest generation. */
static bool has_observed_generation(const json_t *object)
{
    return json_int_at_path(object, "status.observedGeneration") >=
           json_int_at_path(object, "metadata.generation");
}

static void store_stateful_set_status(struct rollout_runner *runner, const json_t *object)
{
    if (object != NULL && runner->spec.events != NULL)
        kube_events_set_uid(runner->spec.events, json_text_at_path(object, "metadata.uid"));
    runner->set_known = object != NULL && has_observed_generation(object);
    if (!runner->set_known)
        return;
    runner->replicas = (int)json_int_at_path(object, "spec.replicas");
    (void)text_copy(runner->revision, sizeof(runner->revision),
                    json_text_at_path(object, "status.updateRevision"));
    (void)text_copy(runner->chart_revision, sizeof(runner->chart_revision),
                    json_text_at_path(object, REVISION_ANNOTATION));
    /* Pods are compared with updateRevision, so nothing can be decided without it. */
    runner->set_known = runner->revision[0] != '\0';
}

static void store_witness_status(struct rollout_runner *runner, const json_t *object)
{
    runner->witness_known = true;
    runner->witness_exists = object != NULL;
    if (object == NULL)
        return;
    const json_t *status = json_object_get(object, "status");
    int replicas = (int)json_int_at_path(object, "spec.replicas");
    runner->witness_complete = has_observed_generation(object) &&
                               json_int_at(status, "updatedReplicas") == replicas &&
                               json_int_at(status, "replicas") == replicas &&
                               json_int_at(status, "availableReplicas") == replicas;
    (void)text_copy(runner->witness_chart_revision, sizeof(runner->witness_chart_revision),
                    json_text_at_path(object, REVISION_ANNOTATION));
}

static void store_node_cordon(struct rollout_runner *runner, const json_t *object)
{
    struct pods *pods = runner->spec.pods;
    const char *name = json_text_at_path(object, "metadata.name");
    for (size_t i = 0; i < pods->n; i++)
        if (strcmp(pods->pod[i].node, name) == 0)
            pods->pod[i].cordoned = json_true_at(json_object_get(object, "spec"), "unschedulable");
}

static void store_polled_object(struct rollout_runner *runner, const json_t *object)
{
    switch (runner->object) {
    case ROLLOUT_POLL_STATEFUL_SET:
        store_stateful_set_status(runner, object);
        break;
    case ROLLOUT_POLL_WITNESS:
        store_witness_status(runner, object);
        break;
    case ROLLOUT_POLL_NODES:
        store_node_cordon(runner, object);
        break;
    }
}

static void poll_next_object(struct rollout_runner *runner);

static void on_object(void *arg, const struct http_result *result)
{
    struct rollout_runner *runner = arg;
    struct err err;
    auto_json json_t *object = NULL;
    runner->poll_call = http_call_free(runner->poll_call);
    enum err_code code = kube_parse_response(runner->spec.kube, result, "object", &object, &err);
    if (code == ERR_OK || code == ERR_NOT_FOUND)
        store_polled_object(runner, object);
    else
        log_debug("fleet: %s", err.text);
    runner->throttled = kube_retry_ms(result, 0) > 0;
    if (runner->throttled) {
        runner->set_known = false; /* a rollback during the wait would go unnoticed */
        source_arm_in(runner->timer, kube_retry_ms(result, 0));
        return;
    }
    if (runner->object == ROLLOUT_POLL_NODES)
        runner->pod++;
    else
        runner->object++;
    poll_next_object(runner);
}

/* Returns the next data pod's node to read, or NULL after the last. */
static const char *next_node(struct rollout_runner *runner)
{
    const struct pods *pods = runner->spec.pods;
    for (; runner->spec.options->watch_nodes && runner->pod < pods->n; runner->pod++)
        if (pods->pod[runner->pod].component == COMPONENT_DATA &&
            pods->pod[runner->pod].node[0] != '\0')
            return pods->pod[runner->pod].node;
    return NULL;
}

static void poll_next_object(struct rollout_runner *runner)
{
    struct kube *kube = runner->spec.kube;
    const char *ns = runner->spec.ns, *release = runner->spec.options->release;
    const char *node = runner->object == ROLLOUT_POLL_NODES ? next_node(runner) : NULL;
    if (runner->object == ROLLOUT_POLL_STATEFUL_SET) {
        runner->poll_call = kube_get(kube, ANSWER_MS, on_object, runner,
                                     "/apis/apps/v1/namespaces/%s/statefulsets/%s", ns, release);
    } else if (runner->object == ROLLOUT_POLL_WITNESS) {
        runner->poll_call =
            kube_get(kube, ANSWER_MS, on_object, runner,
                     "/apis/apps/v1/namespaces/%s/deployments/%s-witness", ns, release);
    } else if (node != NULL) {
        runner->poll_call = kube_get(kube, ANSWER_MS, on_object, runner, "/api/v1/nodes/%s", node);
    } else {
        source_arm_in(runner->timer, POLL_MS);
        runner->spec.changed(runner->spec.arg);
    }
}

void rollout_poll_begin(void *arg)
{
    struct rollout_runner *runner = arg;
    if (runner->poll_call != NULL)
        return;
    if (!runner->active) { /* the cached state would become stale */
        runner->set_known = false;
        runner->witness_known = false;
        runner->stuck_since = (struct mono){ 0 };
        source_arm_in(runner->timer, POLL_MS);
        return;
    }
    runner->object = ROLLOUT_POLL_STATEFUL_SET;
    runner->pod = 0;
    poll_next_object(runner);
}
