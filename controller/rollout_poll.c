/* Polls the StatefulSet, the witness's Deployment and the data pods' nodes, one at a time. */
#include <string.h>

#include "base/clean.h"
#include "base/log.h"
#include "controller/rollout_runner_internal.h"

enum { POLL_MS = 3000, ANSWER_MS = 5000 };

static int number_at(const json_t *object, const char *key)
{
    return (int)json_int_at(object, key);
}

/* Returns true if the object's status reflects its latest generation. */
static bool is_observed(const json_t *object)
{
    const json_t *metadata = json_object_get(object, "metadata");
    const json_t *status = json_object_get(object, "status");
    return number_at(status, "observedGeneration") >= number_at(metadata, "generation");
}

static const char *revision_annotation(const json_t *object)
{
    const json_t *metadata = json_object_get(object, "metadata");
    return json_string_or_empty(json_object_get(metadata, "annotations"), "pgvigil/revision");
}

static void apply_stateful_set(struct rollout_runner *runner, const json_t *object)
{
    if (object != NULL && runner->spec.events != NULL)
        kube_events_set_uid(runner->spec.events,
                            json_string_or_empty(json_object_get(object, "metadata"), "uid"));
    runner->set_known = object != NULL && is_observed(object);
    if (!runner->set_known)
        return;
    runner->replicas = number_at(json_object_get(object, "spec"), "replicas");
    (void)text_copy(runner->revision, sizeof(runner->revision),
                    json_string_or_empty(json_object_get(object, "status"), "updateRevision"));
    (void)text_copy(runner->chart_revision, sizeof(runner->chart_revision),
                    revision_annotation(object));
    /* Pods are compared with updateRevision, so nothing can be decided without it. */
    runner->set_known = runner->revision[0] != '\0';
}

static void apply_witness(struct rollout_runner *runner, const json_t *object)
{
    runner->witness_known = true;
    runner->witness_exists = object != NULL;
    if (object == NULL)
        return;
    const json_t *status = json_object_get(object, "status");
    int replicas = number_at(json_object_get(object, "spec"), "replicas");
    runner->witness_complete = is_observed(object) &&
                               number_at(status, "updatedReplicas") == replicas &&
                               number_at(status, "replicas") == replicas &&
                               number_at(status, "availableReplicas") == replicas;
    (void)text_copy(runner->witness_chart_revision, sizeof(runner->witness_chart_revision),
                    revision_annotation(object));
}

static void apply_node(struct rollout_runner *runner, const json_t *object)
{
    struct pods *pods = runner->spec.pods;
    const char *name = json_string_or_empty(json_object_get(object, "metadata"), "name");
    for (size_t i = 0; i < pods->n; i++)
        if (strcmp(pods->pod[i].node, name) == 0)
            pods->pod[i].cordoned = json_true_at(json_object_get(object, "spec"), "unschedulable");
}

static void apply_object(struct rollout_runner *runner, const json_t *object)
{
    switch (runner->object) {
    case ROLLOUT_POLL_STATEFUL_SET:
        apply_stateful_set(runner, object);
        break;
    case ROLLOUT_POLL_WITNESS:
        apply_witness(runner, object);
        break;
    case ROLLOUT_POLL_NODES:
        apply_node(runner, object);
        break;
    case ROLLOUT_POLL_MAX:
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
        apply_object(runner, object);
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

/* Builds the API path of the next object. Returns false if there is nothing more to read. */
static bool next_object_path(struct rollout_runner *runner, struct text *path)
{
    const char *release = runner->spec.options->release;
    const char *node;
    switch (runner->object) {
    case ROLLOUT_POLL_STATEFUL_SET:
        text_addf(path, "/apis/apps/v1/namespaces/%s/statefulsets/%s", runner->spec.ns, release);
        return true;
    case ROLLOUT_POLL_WITNESS:
        text_addf(path, "/apis/apps/v1/namespaces/%s/deployments/%s-witness", runner->spec.ns,
                  release);
        return true;
    case ROLLOUT_POLL_NODES:
        node = next_node(runner);
        if (node != NULL)
            text_addf(path, "/api/v1/nodes/%s", node);
        return node != NULL;
    case ROLLOUT_POLL_MAX:
        break;
    }
    return false;
}

static void poll_next_object(struct rollout_runner *runner)
{
    auto_text struct text path = text_new(LIMIT_PATH);
    if (runner->object == ROLLOUT_POLL_MAX || !next_object_path(runner, &path)) {
        source_arm_in(runner->timer, POLL_MS);
        runner->spec.changed(runner->spec.arg);
        return;
    }
    const struct kube_request request = { .path = text_str(&path), .timeout_ms = ANSWER_MS };
    runner->poll_call = kube_send(runner->spec.kube, &request, on_object, runner);
}

void rollout_poll_begin(struct rollout_runner *runner)
{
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
