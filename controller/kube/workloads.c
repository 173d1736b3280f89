#include "controller/kube/workloads.h"

#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/mem.h"
#include "controller/kube/pods.h"
#include "controller/kube/watch.h"

#define ANNOTATIONS "metadata.annotations."
#define SUPERSEDED_IMAGE "pgvigil/superseded-image"
#define SCALED_TO "pgvigil/scaled-to"     /* set by the controller */
#define CHART_REPLICAS "pgvigil/replicas" /* set by the chart */

enum { REQUEST_MS = 5000 };

struct workload {
    const struct workloads_spec *spec;
    struct kube_object source;
    struct text path;
    json_t *object; /* NULL if it does not exist */
};

struct workloads {
    struct workloads_spec spec;
    struct workload data, witness;
};

static void on_object(void *arg, const json_t *object)
{
    struct workload *workload = arg;
    json_decref(workload->object);
    workload->object = json_incref((json_t *)(uintptr_t)object);
    workload->spec->changed(workload->spec->arg);
}

static void watch_workload(struct workload *workload, const struct workloads_spec *spec,
                           const char *kind, const char *suffix)
{
    auto_text struct text collection =
        text_newf(LIMIT_PATH, "/apis/apps/v1/namespaces/%s/%s", spec->ns, kind);
    auto_text struct text name = text_newf(LIMIT_PATH, "%s%s", spec->release, suffix);
    workload->spec = spec;
    workload->path = text_newf(LIMIT_PATH, "%s/%s?fieldManager=" KUBE_FIELD_MANAGER,
                               text_str(&collection), text_str(&name));
    workload->source = (struct kube_object){ .fn = on_object, .arg = workload };
    kube_object_watch(&workload->source, (struct kube_watch_spec){ .loop = spec->loop,
                                                                   .kube = spec->kube,
                                                                   .what = kind,
                                                                   .path = text_str(&collection),
                                                                   .name = text_str(&name) });
}

static void unwatch_workload(struct workload *workload)
{
    kube_watch_free(workload->source.watch);
    text_done(&workload->path);
    json_decref(workload->object);
}

struct workloads *workloads_new(const struct workloads_spec *spec)
{
    struct workloads *workloads = mem_struct(struct workloads);
    workloads->spec = *spec;
    watch_workload(&workloads->data, &workloads->spec, "statefulsets", "");
    watch_workload(&workloads->witness, &workloads->spec, "deployments", "-witness");
    return workloads;
}

struct workloads *workloads_free(struct workloads *workloads)
{
    if (workloads == NULL)
        return NULL;
    unwatch_workload(&workloads->data);
    unwatch_workload(&workloads->witness);
    free(workloads);
    return NULL;
}

/* Returns true if the watch is open and the status reflects the object's latest generation. */
static bool is_current(const struct workload *workload)
{
    return kube_watch_is_current(workload->source.watch) &&
           json_int_at_path(workload->object, "status.observedGeneration") >=
               json_int_at_path(workload->object, "metadata.generation");
}

static int spec_replicas(const json_t *object)
{
    return (int)json_int_at_path(object, "spec.replicas");
}

/* Returns the replica count in an annotation, or -1 if there is none. */
static int annotated_replicas(const json_t *object, const char *path)
{
    const char *text = json_text_at_path(object, path);
    char *end;
    long count = strtol(text, &end, 10);
    return end != text && *end == '\0' && count >= 0 && count <= LIMIT_MEMBERS ? (int)count : -1;
}

static int wanted_data_pods(const json_t *set)
{
    int replicas = spec_replicas(set), chart = annotated_replicas(set, ANNOTATIONS CHART_REPLICAS);
    bool raised = annotated_replicas(set, ANNOTATIONS SCALED_TO) == replicas;
    return raised && chart > 0 && chart < replicas ? chart : replicas;
}

static const char *replica_failure(const json_t *deployment)
{
    size_t at;
    const json_t *condition;
    json_array_foreach (json_at_path(deployment, "status.conditions"), at, condition)
        if (text_equal(json_string_at(condition, "type"), "ReplicaFailure"))
            return json_string_or_empty(condition, "message");
    return "";
}

bool workloads_are_listed(const struct workloads *workloads)
{
    return workloads->data.source.listed && workloads->witness.source.listed;
}

json_t *workloads_upgrade_request(const struct workloads *workloads)
{
    const char *text = json_text_at_path(workloads->data.object, ANNOTATIONS "pgvigil/upgrade");
    return json_parse_or_null(text, strlen(text));
}

static void read_upgrade(const struct workloads *workloads, struct rollout_view *view)
{
    auto_json json_t *request = workloads_upgrade_request(workloads);
    int attempt = (int)json_int_at(request, "attempt");
    if (view->upgrade.attempt != attempt)
        view->upgrade = (struct upgrade_request){ .attempt = attempt };
    (void)text_copy(view->image, sizeof(view->image),
                    pod_postgres_image(json_at_path(workloads->data.object, "spec.template")));
}

void workloads_fill_view(const struct workloads *workloads, struct rollout_view *view)
{
    const json_t *set = workloads->data.object, *witness = workloads->witness.object;
    view->replicas = wanted_data_pods(set);
    view->chart_replicas = annotated_replicas(set, ANNOTATIONS CHART_REPLICAS);
    (void)text_copy(view->set_uid, sizeof(view->set_uid), json_text_at_path(set, "metadata.uid"));
    view->retained = spec_replicas(set) - view->replicas;
    (void)text_copy(view->revision, sizeof(view->revision),
                    json_text_at_path(set, "status.updateRevision"));
    (void)text_copy(view->chart_revision, sizeof(view->chart_revision),
                    json_text_at_path(set, ANNOTATIONS "pgvigil/revision"));
    read_upgrade(workloads, view);
    /* Pods are compared with updateRevision, so nothing can be decided without it. */
    view->set_known = is_current(&workloads->data) && view->revision[0] != '\0';

    int64_t pods = json_int_at_path(witness, "status.replicas");
    view->witness_known = is_current(&workloads->witness);
    view->witness_exists = witness != NULL;
    view->witness_outdated =
        spec_replicas(witness) > 0 && pods > json_int_at_path(witness, "status.updatedReplicas");
    view->witness_replacing = annotated_replicas(witness, ANNOTATIONS SCALED_TO) == 0;
    view->witness_scaling_down = spec_replicas(witness) == 0 && pods > 0;
    view->witness_stopped = json_at_path(witness, "spec.replicas") != NULL &&
                            spec_replicas(witness) == 0 && !view->witness_replacing;
    view->witness_paused = json_true_at_path(witness, "spec.paused");
    (void)text_copy(view->witness_failure, sizeof(view->witness_failure), replica_failure(witness));
}

const json_t *workloads_set(const struct workloads *workloads)
{
    return workloads->data.object;
}

static struct http_call *patch_if_unchanged(const struct workload *workload, json_t *body)
{
    json_object_set(json_object_get(body, "metadata"), "resourceVersion",
                    json_at_path(workload->object, "metadata.resourceVersion"));
    const struct kube_request request = {
        .method = "PATCH", .path = text_str(&workload->path), .body = body, .timeout_ms = REQUEST_MS
    };
    return kube_send(workload->spec->kube, &request, workload->spec->patched, workload->spec->arg);
}

static struct http_call *scale(const struct workload *workload, int replicas, bool temporary)
{
    auto_json json_t *body = json_pack(
        "{s:{s:{s:o}},s:{s:i}}", "metadata", "annotations", SCALED_TO,
        temporary ? json_sprintf("%d", replicas) : json_null(), "spec", "replicas", replicas);
    return patch_if_unchanged(workload, body);
}

struct http_call *workloads_scale_witness(struct workloads *workloads, int replicas)
{
    return scale(&workloads->witness, replicas, replicas == 0);
}

struct http_call *workloads_scale_data(struct workloads *workloads, int replicas)
{
    return scale(&workloads->data, replicas, replicas > wanted_data_pods(workloads->data.object));
}

struct http_call *workloads_record_superseded_image(struct workloads *workloads, const char *image)
{
    const json_t *set = workloads->data.object;
    if (image == NULL || set == NULL ||
        text_equal(image, json_text_at_path(set, ANNOTATIONS SUPERSEDED_IMAGE)))
        return NULL;
    auto_json json_t *body = json_pack("{s:{s:{s:s?}}}", "metadata", "annotations",
                                       SUPERSEDED_IMAGE, image[0] != '\0' ? image : NULL);
    return patch_if_unchanged(&workloads->data, body);
}

static struct http_call *give_up_fields(const struct workload *workload)
{
    const json_t *managers = json_at_path(workload->object, "metadata.managedFields");
    auto_json json_t *others = json_array();
    size_t at;
    json_t *manager;
    json_array_foreach (managers, at, manager)
        if (!text_equal(json_string_at(manager, "manager"), KUBE_FIELD_MANAGER))
            json_array_append(others, manager);
    /* The API server ignores an empty list. */
    if (json_array_size(others) == json_array_size(managers) || json_array_size(others) == 0)
        return NULL;
    auto_json json_t *body = json_pack("{s:{s:O}}", "metadata", "managedFields", others);
    return patch_if_unchanged(workload, body);
}

struct http_call *workloads_clean_up(struct workloads *workloads)
{
    const json_t *set = workloads->data.object;
    if (json_at_path(set, ANNOTATIONS SCALED_TO) != NULL &&
        wanted_data_pods(set) == spec_replicas(set))
        return scale(&workloads->data, spec_replicas(set), false);
    struct http_call *call = give_up_fields(&workloads->data);
    /* The chart sets the witness's replicas for a hibernation. */
    return call != NULL ? call : give_up_fields(&workloads->witness);
}
