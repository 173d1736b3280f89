#include "controller/kube/pods.h"

#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/log.h"
#include "base/text.h"
#include "cluster/failover.h"

enum { TIMESTAMP_RESOLUTION_MS = 1000 }; /* Kubernetes timestamps have a resolution of one second */
enum { MAJOR_MAX = 99 };

/* ---- parsing --------------------------------------------------------------------------------- */

static enum component component_of(const json_t *labels)
{
    static const struct {
        const char *name;
        enum component component;
    } components[] = { { "data", COMPONENT_DATA },
                       { "witness", COMPONENT_WITNESS },
                       { "controller", COMPONENT_CONTROLLER } };
    const char *name = json_string_or_empty(labels, "app.kubernetes.io/component");
    for (size_t i = 0; i < sizeof(components) / sizeof(components[0]); i++)
        if (strcmp(components[i].name, name) == 0)
            return components[i].component;
    return COMPONENT_OTHER;
}

/* Returns true if the condition has changed since the pod started. The kubelet's first status gives
 * the condition the pod's start time, and every transition updates it. */
static bool has_transitioned(const json_t *status, const json_t *condition)
{
    struct wall start, changed;
    return iso_parse(json_string_or_empty(status, "startTime"), &start) == ISO_OK &&
           iso_parse(json_string_or_empty(condition, "lastTransitionTime"), &changed) == ISO_OK &&
           changed.ms - start.ms > TIMESTAMP_RESOLUTION_MS;
}

static void read_conditions(const json_t *status, struct pod *pod)
{
    size_t at;
    const json_t *condition;
    /* The kubelet gives a reason for Ready=False. The node controller, which sets it for an
     * unreachable node, does not. */
    bool containers = false, has_reason = false;
    json_array_foreach (json_object_get(status, "conditions"), at, condition) {
        const char *type = json_string_or_empty(condition, "type");
        bool holds = strcmp(json_string_or_empty(condition, "status"), "True") == 0;
        if (strcmp(type, "Ready") == 0) {
            pod->ready = holds;
            pod->was_ready = holds || has_transitioned(status, condition);
            has_reason = json_string_or_empty(condition, "reason")[0] != '\0';
        } else if (strcmp(type, "ContainersReady") == 0) {
            containers = holds;
        } else if (strcmp(type, "PodScheduled") == 0 && !holds &&
                   !text_equal(json_string_at(condition, "reason"), "SchedulingGated")) {
            (void)text_copy(pod->pending, sizeof(pod->pending),
                            json_string_or_empty(condition, "message"));
        }
    }
    pod->node_unreachable = containers && !pod->ready && !has_reason;
}

static void read_fault(const json_t *container, struct container_fault *fault)
{
    const json_t *state = json_at_path(container, "state.waiting");
    const char *reason = json_string_or_empty(state, "reason");
    if (text_equal(reason, "CrashLoopBackOff"))
        state = json_at_path(container, "lastState.terminated");
    else if (json_int_at_path(container, "state.terminated.exitCode") != 0)
        state = json_at_path(container, "state.terminated");
    if (state == NULL || text_equal(reason, "PodInitializing") ||
        text_equal(reason, "ContainerCreating"))
        return;
    fault->exited = json_object_get(state, "exitCode") != NULL;
    (void)text_copy(fault->container, sizeof(fault->container),
                    json_string_or_empty(container, "name"));
    (void)text_copy(fault->reason, sizeof(fault->reason), json_string_or_empty(state, "reason"));
    (void)text_copy(fault->detail, sizeof(fault->detail), json_string_or_empty(state, "message"));
}

static void read_containers(const json_t *containers, struct pod *pod)
{
    size_t at;
    const json_t *container;
    json_array_foreach (containers, at, container) {
        const json_t *running = json_at_path(container, "state.running");
        struct wall started;
        if (pod->fault.container[0] == '\0')
            read_fault(container, &pod->fault);
        pod->has_running_container |= running != NULL;
        if (iso_parse(json_string_or_empty(running, "startedAt"), &started) == ISO_OK &&
            (pod->started_ms == 0 || started.ms < pod->started_ms))
            pod->started_ms = started.ms;
    }
}

const char *pod_postgres_image(const json_t *object)
{
    size_t at;
    const json_t *container;
    json_array_foreach (json_at_path(object, "spec.containers"), at, container)
        if (text_equal(json_string_at(container, "name"), "postgres"))
            return json_string_or_empty(container, "image");
    return "";
}

/* An init container ends with the message "17 18" (the chart's files/upgrade.sh). */
static void read_upgrade(const json_t *object, struct pod_upgrade *upgrade)
{
    (void)text_copy(upgrade->old_image, sizeof(upgrade->old_image),
                    json_text_at_path(object, "metadata.annotations.pgvigil/upgrade-from"));
    /* Not the container's image, which an admission webhook may have rewritten. */
    (void)text_copy(upgrade->new_image, sizeof(upgrade->new_image),
                    json_text_at_path(object, "metadata.annotations.pgvigil/upgrade-to"));
    size_t at;
    const json_t *container;
    json_array_foreach (json_at_path(object, "status.initContainerStatuses"), at, container) {
        if (!text_equal(json_string_at(container, "name"), "pgvigil-new-version"))
            continue;
        char *end;
        long from = strtol(json_text_at_path(container, "state.terminated.message"), &end, 10);
        long to = strtol(end, NULL, 10);
        if (from > 0 && from <= MAJOR_MAX && to > 0 && to <= MAJOR_MAX) {
            upgrade->from = (int)from;
            upgrade->to = (int)to;
        }
    }
}

static void read_addresses(const json_t *status, struct pod *pod)
{
    (void)text_copy(pod->address, sizeof(pod->address), json_string_or_empty(status, "podIP"));
    bool v6 = strchr(pod->address, ':') != NULL;
    size_t at;
    const json_t *address;
    json_array_foreach (json_object_get(status, "podIPs"), at, address) {
        const char *ip = json_string_or_empty(address, "ip");
        if ((strchr(ip, ':') != NULL) != v6)
            (void)text_copy(pod->secondary_address, sizeof(pod->secondary_address), ip);
    }
}

/* Returns true for the pod's own claim, <volume>-<pod>, as opposed to a shared one. */
static bool is_own_claim(const char *claim, const char *volume, const char *pod)
{
    size_t length = strlen(volume);
    return strncmp(claim, volume, length) == 0 && claim[length] == '-' &&
           strcmp(claim + length + 1, pod) == 0;
}

static void read_volumes(const json_t *spec, struct pod *pod)
{
    auto_text struct text certificate =
        text_newf(LIMIT_PATH, "%s-server", json_string_or_empty(spec, "subdomain"));
    auto_text struct text names = text_new(sizeof(pod->claims) - 1);
    size_t at;
    const json_t *volume;
    json_array_foreach (json_object_get(spec, "volumes"), at, volume) {
        pod->mounts_certificate |=
            text_equal(json_text_at_path(volume, "secret.secretName"), text_str(&certificate));
        const char *name = json_text_at_path(volume, "persistentVolumeClaim.claimName");
        /* Never truncate a name, because the result could name another claim. */
        bool fits = names.len + strlen(name) + 2 < sizeof(pod->claims);
        if (fits && is_own_claim(name, json_string_or_empty(volume, "name"), pod->name))
            text_addf(&names, "%s%s", names.len > 0 ? " " : "", name);
    }
    (void)text_copy(pod->claims, sizeof(pod->claims), text_str(&names));
}

static bool has_scheduling_gate(const json_t *spec)
{
    size_t at;
    const json_t *gate;
    json_array_foreach (json_object_get(spec, "schedulingGates"), at, gate)
        if (text_equal(json_string_at(gate, "name"), POD_SCHEDULING_GATE))
            return true;
    return false;
}

static void read_finalizers(const json_t *metadata, struct pod *pod)
{
    size_t at;
    const json_t *finalizer;
    json_array_foreach (json_object_get(metadata, "finalizers"), at, finalizer) {
        const char *name = json_string_value(finalizer);
        if (text_equal(name, POD_REPLACING_FINALIZER))
            pod->replacing = true;
        else if (text_equal(name, POD_REFITTING_FINALIZER))
            pod->refitting = true;
        else if (name != NULL)
            (void)text_copy(pod->foreign_finalizer, sizeof(pod->foreign_finalizer), name);
    }
    (void)text_copy(pod->source_uid, sizeof(pod->source_uid),
                    json_text_at_path(metadata, "annotations." POD_SOURCE_ANNOTATION));
}

enum err_code pod_from_json(const json_t *object, const char *label_key, struct pod *ret_pod,
                            struct err *err)
{
    struct pod pod = { 0 };
    const json_t *metadata = json_object_get(object, "metadata");
    const json_t *labels = json_object_get(metadata, "labels");
    const json_t *status = json_object_get(object, "status");
    const char *phase = json_string_or_empty(status, "phase");
    struct json_reader reader = { .object = metadata, .name = "pod: metadata" };
    const char *version;
    enum err_code code = json_copy_string(reader, "name", pod.name, sizeof(pod.name), err);
    if (code == ERR_OK)
        code = json_copy_string(reader, "uid", pod.uid, sizeof(pod.uid), err);
    if (code == ERR_OK)
        code = json_get_string(reader, "resourceVersion", &version, err);
    if (code != ERR_OK)
        return code;
    pod.version = strtoll(version, NULL, 10);
    pod.component = component_of(labels);
    pod.pooler = text_equal(json_string_at(labels, "app.kubernetes.io/component"), "pooler");
    (void)text_copy(pod.namespace, sizeof(pod.namespace),
                    json_string_or_empty(metadata, "namespace"));
    (void)text_copy(pod.label, sizeof(pod.label), json_string_or_empty(labels, label_key));
    (void)text_copy(pod.revision, sizeof(pod.revision),
                    json_string_or_empty(labels, "controller-revision-hash"));
    const json_t *spec = json_object_get(object, "spec");
    (void)text_copy(pod.node, sizeof(pod.node), json_string_or_empty(spec, "nodeName"));
    pod.gated = has_scheduling_gate(spec);
    pod.budget_exempt = json_object_get(labels, POD_BUDGET_EXEMPT_LABEL) != NULL;
    pod.reads = text_equal(json_string_at(labels, POD_READS_LABEL), "true");
    pod.demoted = json_object_get(labels, POD_DEMOTED_LABEL) != NULL;
    pod.detached = json_object_get(labels, POD_DETACHED_LABEL) != NULL;
    read_finalizers(metadata, &pod);
    if (pod.component == COMPONENT_DATA)
        read_upgrade(object, &pod.upgrade);
    read_volumes(spec, &pod);
    read_addresses(status, &pod);
    read_conditions(status, &pod);
    read_containers(json_object_get(status, "initContainerStatuses"), &pod);
    read_containers(json_object_get(status, "containerStatuses"), &pod);
    pod.ended = strcmp(phase, "Succeeded") == 0 || strcmp(phase, "Failed") == 0;
    struct wall created, deadline;
    if (iso_parse(json_string_or_empty(metadata, "creationTimestamp"), &created) == ISO_OK)
        pod.created_ms = created.ms;
    const char *deletion = json_string_or_empty(metadata, "deletionTimestamp");
    pod.deleting = deletion[0] != '\0';
    if (pod.deleting && iso_parse(deletion, &deadline) == ISO_OK)
        pod.deadline_ms = deadline.ms;
    pod.grace_ms = (int64_t)(int32_t)json_int_at(metadata, "deletionGracePeriodSeconds") * 1000;
    *ret_pod = pod;
    return ERR_OK;
}

/* ---- the table ------------------------------------------------------------------------------- */

static size_t find_pod_index(const struct pod_table *table, const char *name)
{
    size_t at = 0;
    while (at < table->pods.n && strcmp(table->pods.pod[at].name, name) != 0)
        at++;
    return at;
}

struct pod *pod_table_find(struct pod_table *table, const char *name, const char *uid)
{
    size_t at = find_pod_index(table, name);
    if (at == table->pods.n || strcmp(table->pods.pod[at].uid, uid) != 0)
        return NULL;
    return &table->pods.pod[at];
}

static void remove_at(struct pod_table *table, size_t at)
{
    table->pods.n--;
    table->full = false;
    memmove(&table->pods.pod[at], &table->pods.pod[at + 1],
            (table->pods.n - at) * sizeof(table->pods.pod[0]));
    memmove(&table->listed[at], &table->listed[at + 1],
            (table->pods.n - at) * sizeof(table->listed[0]));
}

/* If the table is full, drops a pooler or job pod to make room for a member or a controller. */
static void make_room_in_table(struct pod_table *table)
{
    for (size_t at = table->pods.n; table->pods.n == LIMIT_PODS && at-- > 0;)
        if (table->pods.pod[at].component == COMPONENT_OTHER)
            remove_at(table, at);
}

static bool add_pod(struct pod_table *table, const struct pod *pod)
{
    if (pod->component != COMPONENT_OTHER)
        make_room_in_table(table);
    size_t at = table->pods.n;
    if (at == LIMIT_PODS) {
        if (!table->full)
            log_warn("pods: the release has more than %d pods; ignoring %s and any further ones",
                     LIMIT_PODS, pod->name);
        table->full = true;
        return false;
    }
    table->pods.n++;
    table->pods.pod[at] = *pod;
    table->listed[at] = true;
    return true;
}

bool pod_table_put(struct pod_table *table, const struct pod *pod)
{
    if (pod->ended && pod->component != COMPONENT_DATA)
        return pod_table_remove(table, pod->name, pod->uid);
    size_t at = find_pod_index(table, pod->name);
    if (at == table->pods.n)
        return add_pod(table, pod);
    struct pod *known = &table->pods.pod[at];
    table->listed[at] = true;
    if (strcmp(known->uid, pod->uid) != 0) {
        if (pod->version < known->version)
            return false; /* a delayed update of the pod that was replaced */
        *known = *pod;
        return true;
    }
    if (pod->version <= known->version)
        return false;
    const struct pod former = *known;
    *known = *pod;
    known->patching = former.patching;
    known->maybe_primary = former.maybe_primary;
    known->strays_ended = former.strays_ended && pod->demoted;
    known->cordoned = former.cordoned;
    memcpy(known->zone, former.zone, sizeof(known->zone));
    return true;
}

bool pod_table_remove(struct pod_table *table, const char *name, const char *uid)
{
    const struct pod *pod = pod_table_find(table, name, uid);
    if (pod != NULL)
        remove_at(table, (size_t)(pod - table->pods.pod));
    return pod != NULL;
}

void pod_table_begin_relist(struct pod_table *table)
{
    memset(table->listed, 0, sizeof(table->listed));
    for (size_t at = 0; at < table->pods.n; at++)
        table->pods.pod[at].version = 0;
}

bool pod_table_end_relist(struct pod_table *table)
{
    bool removed = false;
    for (size_t at = table->pods.n; at-- > 0;) {
        if (table->listed[at])
            continue;
        remove_at(table, at);
        removed = true;
    }
    return removed;
}
