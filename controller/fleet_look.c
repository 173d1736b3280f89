/* StatefulSet, witness's Deployment and the data pods' nodes, read one after the other. */
#include <string.h>

#include "base/clean.h"
#include "base/log.h"
#include "controller/fleet_internal.h"

enum { LOOK_MS = 3000, ANSWER_MS = 5000 };

static const char *text_at(const json_t *object, const char *key)
{
    const char *text = json_string_value(json_object_get(object, key));
    return text != NULL ? text : "";
}

static int number_at(const json_t *object, const char *key)
{
    return (int)json_integer_value(json_object_get(object, key));
}

/* The controller of this kind has seen the object as it is now. */
static bool is_observed(const json_t *object)
{
    const json_t *metadata = json_object_get(object, "metadata");
    const json_t *status = json_object_get(object, "status");
    return number_at(status, "observedGeneration") >= number_at(metadata, "generation");
}

static const char *stamp_of(const json_t *object)
{
    const json_t *metadata = json_object_get(object, "metadata");
    return text_at(json_object_get(metadata, "annotations"), "pgvigil/revision");
}

static void take_set(struct fleet *fleet, const json_t *object)
{
    if (object != NULL && fleet->spec.events != NULL)
        kube_events_set_uid(fleet->spec.events,
                            text_at(json_object_get(object, "metadata"), "uid"));
    fleet->set_known = object != NULL && is_observed(object);
    if (!fleet->set_known)
        return;
    fleet->replicas = number_at(json_object_get(object, "spec"), "replicas");
    (void)text_copy(fleet->revision, sizeof(fleet->revision),
                    text_at(json_object_get(object, "status"), "updateRevision"));
    (void)text_copy(fleet->stamp, sizeof(fleet->stamp), stamp_of(object));
    /* The pods' label is the revision itself. */
    fleet->set_known = fleet->revision[0] != '\0';
}

static void take_witness(struct fleet *fleet, const json_t *object)
{
    fleet->witness_known = true;
    fleet->witness_exists = object != NULL;
    if (object == NULL)
        return;
    const json_t *status = json_object_get(object, "status");
    int replicas = number_at(json_object_get(object, "spec"), "replicas");
    fleet->witness_complete = is_observed(object) &&
                              number_at(status, "updatedReplicas") == replicas &&
                              number_at(status, "replicas") == replicas &&
                              number_at(status, "availableReplicas") == replicas;
    (void)text_copy(fleet->witness_stamp, sizeof(fleet->witness_stamp), stamp_of(object));
}

static void take_node(struct fleet *fleet, const json_t *object)
{
    struct pods *pods = fleet->spec.pods;
    const char *name = text_at(json_object_get(object, "metadata"), "name");
    for (size_t i = 0; i < pods->n; i++)
        if (strcmp(pods->pod[i].node, name) == 0)
            pods->pod[i].cordoned =
                json_is_true(json_object_get(json_object_get(object, "spec"), "unschedulable"));
}

static void take_object(struct fleet *fleet, const json_t *object)
{
    switch (fleet->object) {
    case FLEET_SET:
        take_set(fleet, object);
        break;
    case FLEET_WITNESS:
        take_witness(fleet, object);
        break;
    case FLEET_NODES:
        take_node(fleet, object);
        break;
    case FLEET_OBJECTS:
        break;
    }
}

static void look_next(struct fleet *fleet);

static void on_object(void *arg, const struct http_result *result)
{
    struct fleet *fleet = arg;
    struct err err;
    auto_json json_t *object = NULL;
    fleet->look = http_call_free(fleet->look);
    enum err_code code = kube_answer(fleet->spec.kube, result, "object", &object, &err);
    if (code == ERR_OK || code == ERR_NOT_FOUND)
        take_object(fleet, object);
    else
        log_debug("fleet: %s", err.text);
    fleet->throttled = kube_retry_ms(result, 0) > 0;
    if (fleet->throttled) {
        fleet->set_known = false; /* a rollback during the wait would go unnoticed */
        source_arm_in(fleet->timer, kube_retry_ms(result, 0));
        return;
    }
    if (fleet->object == FLEET_NODES)
        fleet->pod++;
    else
        fleet->object++;
    look_next(fleet);
}

/* The data pods' nodes, one after the other. NULL: that was the last one. */
static const char *next_node(struct fleet *fleet)
{
    const struct pods *pods = fleet->spec.pods;
    for (; fleet->spec.options->watch_nodes && fleet->pod < pods->n; fleet->pod++)
        if (pods->pod[fleet->pod].component == COMPONENT_DATA &&
            pods->pod[fleet->pod].node[0] != '\0')
            return pods->pod[fleet->pod].node;
    return NULL;
}

/* False: there is nothing more to read. */
static bool path_of(struct fleet *fleet, struct text *path)
{
    const char *release = fleet->spec.options->release;
    const char *node;
    switch (fleet->object) {
    case FLEET_SET:
        text_addf(path, "/apis/apps/v1/namespaces/%s/statefulsets/%s", fleet->spec.ns, release);
        return true;
    case FLEET_WITNESS:
        text_addf(path, "/apis/apps/v1/namespaces/%s/deployments/%s-witness", fleet->spec.ns,
                  release);
        return true;
    case FLEET_NODES:
        node = next_node(fleet);
        if (node != NULL)
            text_addf(path, "/api/v1/nodes/%s", node);
        return node != NULL;
    case FLEET_OBJECTS:
        break;
    }
    return false;
}

static void look_next(struct fleet *fleet)
{
    auto_text struct text path = text_new(LIMIT_PATH);
    if (fleet->object == FLEET_OBJECTS || !path_of(fleet, &path)) {
        source_arm_in(fleet->timer, LOOK_MS);
        fleet->spec.changed(fleet->spec.arg);
        return;
    }
    const struct kube_request request = { .path = text_str(&path), .timeout_ms = ANSWER_MS };
    fleet->look = kube_send(fleet->spec.kube, &request, on_object, fleet);
}

void fleet_look_begin(struct fleet *fleet)
{
    if (fleet->look != NULL)
        return;
    if (!fleet->active) { /* what is known grows old */
        fleet->set_known = false;
        fleet->witness_known = false;
        fleet->stuck_since = (struct mono){ 0 };
        source_arm_in(fleet->timer, LOOK_MS);
        return;
    }
    fleet->object = FLEET_SET;
    fleet->pod = 0;
    look_next(fleet);
}
