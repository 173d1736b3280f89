#include "controller/kube/claims.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "cluster/failover.h"
#include "controller/kube/quantity.h"

enum { REQUEST_MS = 5000 };

static struct claim *find_claim(struct claims *claims, const char *name)
{
    for (enum claim_kind kind = CLAIM_DATA; kind < CLAIM_KINDS; kind++) {
        auto_text struct text prefix =
            text_newf(LIMIT_PATH, "%s-%s", claim_kind_name(kind), claims->set);
        int ordinal = pod_ordinal(text_str(&prefix), name);
        text_addf(&prefix, "-%d", ordinal);
        if (ordinal >= 0 && ordinal < LIMIT_MEMBERS && text_equal(text_str(&prefix), name))
            return &claims->view.members[ordinal].claims[kind];
    }
    return NULL;
}

json_t *claims_accepted_request(const struct claim *claim, struct wall now, uint32_t timeline)
{
    return json_sprintf("%s %" PRId64 " %" PRIu32, claim->uid, now.ms, timeline);
}

static void read_request(const char *text, struct claim *claim)
{
    claim->replace = text_equal(text, "true");
    if (claim->uid[0] == '\0' || !text_starts_with(text, claim->uid))
        return;
    char *end;
    claim->accepted.ms = strtoll(text + strlen(claim->uid), &end, 10);
    claim->accepted_timeline = (uint32_t)strtoul(end, NULL, 10);
    claim->replace = claim->accepted.ms > 0;
}

static int64_t creation_ms(const json_t *object)
{
    struct wall created;
    return iso_parse(json_text_at_path(object, "metadata.creationTimestamp"), &created) == ISO_OK
               ? created.ms
               : 0;
}

static enum claim_binding binding_of(const json_t *object, const struct claim *claim)
{
    const char *volume = json_text_at_path(object, "spec.volumeName");
    /* Velero restores files into a claim that looks new and empty. */
    bool restored =
        json_object_get(json_at_path(object, "metadata.labels"), "velero.io/restore-name") != NULL;
    if (restored || claim->created_ms == 0 || claim->uid[0] == '\0' ||
        json_at_path(object, "spec.selector") != NULL ||
        json_at_path(object, "spec.dataSource") != NULL ||
        json_at_path(object, "spec.dataSourceRef") != NULL)
        return BINDING_FOREIGN;
    if (volume[0] == '\0' && text_equal(json_text_at_path(object, "status.phase"), "Pending"))
        return BINDING_NONE;
    /* Provisioners name a volume after the UID of its claim, which no older volume can know. */
    return strstr(volume, claim->uid) != NULL ? BINDING_OWN : BINDING_FOREIGN;
}

static struct claim_order read_order(const char *size, const char *class)
{
    struct claim_order order = { .size_bytes = quantity_parse(size) };
    (void)text_copy(order.class, sizeof(order.class), class);
    return order;
}

static void read_origin(const json_t *object, const char *set, struct claim *claim)
{
    const json_t *labels = json_at_path(object, "metadata.labels");
    const json_t *annotations = json_at_path(object, "metadata.annotations");
    claim->created_ms = creation_ms(object);
    claim->binding = binding_of(object, claim);
    claim->labelled = text_equal(json_string_at(labels, "app.kubernetes.io/instance"), set) &&
                      text_equal(json_string_at(labels, "app.kubernetes.io/component"), "data");
    claim->values = read_order(json_string_or_empty(annotations, CLAIM_VALUES_SIZE),
                               json_string_or_empty(annotations, CLAIM_VALUES_CLASS));
    size_t at;
    const json_t *entry;
    json_array_foreach (json_at_path(object, "metadata.managedFields"), at, entry)
        claim->generated |=
            text_equal(json_string_at(entry, "manager"), "kube-controller-manager") &&
            json_at_path(entry, "fieldsV1.f:spec.f:accessModes") != NULL;
    claim->prunable = claim->labelled && json_object_get(annotations, CLAIM_SYNC_OPTIONS) == NULL;
}

static void read_claim(const json_t *object, struct claim *claim)
{
    const json_t *metadata = json_object_get(object, "metadata");
    (void)text_copy(claim->name, sizeof(claim->name), json_string_or_empty(metadata, "name"));
    (void)text_copy(claim->uid, sizeof(claim->uid), json_string_or_empty(metadata, "uid"));
    (void)text_copy(claim->version, sizeof(claim->version),
                    json_string_or_empty(metadata, "resourceVersion"));
    (void)text_copy(claim->class, sizeof(claim->class),
                    json_text_at_path(object, "spec.storageClassName"));
    claim->request_bytes =
        quantity_parse(json_text_at_path(object, "spec.resources.requests.storage"));
    claim->capacity_bytes = quantity_parse(json_text_at_path(object, "status.capacity.storage"));
    claim->deleting = json_string_at(metadata, "deletionTimestamp") != NULL;
    read_request(json_text_at_path(metadata, "annotations." CLAIM_REPLACE), claim);
    (void)text_copy(claim->replaced_pod, sizeof(claim->replaced_pod),
                    json_text_at_path(metadata, "annotations." CLAIM_REPLACED_POD));
    size_t at;
    const json_t *finalizer, *condition;
    json_array_foreach (json_object_get(metadata, "finalizers"), at, finalizer)
        claim->protected |= text_equal(json_string_value(finalizer), CLAIM_PROTECTION);
    json_array_foreach (json_at_path(object, "status.conditions"), at, condition)
        if (strstr(json_string_or_empty(condition, "type"), "ResizeError") != NULL)
            (void)text_copy(claim->resize_error, sizeof(claim->resize_error),
                            json_string_or_empty(condition, "message"));
}

static void on_change(void *arg, enum kube_change change, const json_t *object)
{
    struct claims *claims = arg;
    if (object == NULL)
        claims->listed = change == KUBE_CHANGE_LIST_END;
    if (change == KUBE_CHANGE_LIST_BEGIN) {
        memset(claims->view.members, 0, sizeof(claims->view.members));
        json_object_clear(claims->deleting);
    }
    const char *name = json_text_at_path(object, "metadata.name");
    if (change == KUBE_CHANGE_PUT && json_at_path(object, "metadata.deletionTimestamp") != NULL)
        json_object_set_new(claims->deleting, name, json_true());
    else
        json_object_del(claims->deleting, name);
    struct claim *claim = find_claim(claims, name);
    if (claim == NULL)
        return;
    *claim = (struct claim){ 0 };
    if (change == KUBE_CHANGE_PUT) {
        read_claim(object, claim);
        read_origin(object, claims->set, claim);
    }
    claims->changed(claims->arg);
}

static struct claim_wanted read_wanted(const json_t *volume)
{
    struct claim_wanted wanted = { .size_bytes =
                                       quantity_parse(json_string_or_empty(volume, "size")) };
    (void)text_copy(wanted.class, sizeof(wanted.class),
                    json_string_or_empty(volume, "storageClass"));
    json_int_t threshold = json_int_at(volume, "thresholdPercent"),
               step = json_int_at(volume, "stepPercent");
    if (threshold > 0 && threshold < 100 && step > 0 && step <= 100) {
        wanted.limit_bytes = quantity_parse(json_string_or_empty(volume, "limit"));
        wanted.threshold_percent = (unsigned)threshold;
        wanted.step_percent = (unsigned)step;
    }
    return wanted;
}

static void read_set(struct claims *claims, const json_t *set)
{
    struct storage_view *view = &claims->view;
    size_t at;
    const json_t *item;
    view->set_created_ms = creation_ms(set);
    memset(view->templates, 0, sizeof(view->templates));
    json_array_foreach (json_at_path(set, "spec.volumeClaimTemplates"), at, item)
        for (enum claim_kind kind = CLAIM_DATA; kind < CLAIM_KINDS; kind++)
            if (text_equal(json_text_at_path(item, "metadata.name"), claim_kind_name(kind)))
                view->templates[kind] =
                    read_order(json_text_at_path(item, "spec.resources.requests.storage"),
                               json_text_at_path(item, "spec.storageClassName"));
    view->shared_deleting[0] = '\0';
    json_array_foreach (json_at_path(set, "spec.template.spec.volumes"), at, item) {
        const char *name = json_text_at_path(item, "persistentVolumeClaim.claimName");
        if (json_object_get(claims->deleting, name) != NULL)
            (void)text_copy(view->shared_deleting, sizeof(view->shared_deleting), name);
    }
}

void claims_done(struct claims *claims)
{
    claims->watch = kube_watch_free(claims->watch);
    json_decref(take(claims->deleting));
}

void claims_update(struct claims *claims, const json_t *set)
{
    const char *text = json_text_at_path(set, "metadata.annotations.pgvigil/storage");
    auto_json json_t *volumes = json_parse_or_null(text, strlen(text));
    for (enum claim_kind kind = CLAIM_DATA; kind < CLAIM_KINDS; kind++) {
        const struct claim_wanted wanted =
            read_wanted(json_object_get(volumes, claim_kind_name(kind)));
        if (wanted.size_bytes != claims->view.wanted[kind].size_bytes ||
            !text_equal(wanted.class, claims->view.wanted[kind].class))
            claims->view.refused_at = (struct mono){ 0 };
        claims->view.wanted[kind] = wanted;
    }
    read_set(claims, set);
    if (volumes == NULL) {
        claims_done(claims);
    } else if (claims->watch == NULL) {
        claims->deleting = json_object();
        auto_text struct text path = text_newf(LIMIT_PATH, CLAIMS_PATH, claims->ns);
        claims->watch = kube_watch_new(&(struct kube_watch_spec){ .loop = claims->loop,
                                                                  .kube = claims->kube,
                                                                  .what = "persistentvolumeclaims",
                                                                  .path = text_str(&path),
                                                                  .fn = on_change,
                                                                  .arg = claims });
    }
    claims->view.known =
        claims->watch != NULL && claims->listed && kube_watch_is_current(claims->watch);
}

struct http_call *claims_patch(const struct claims *claims, const struct claim *claim,
                               json_t *patch, http_done_fn *done, void *arg)
{
    auto_text struct text path = text_newf(
        LIMIT_PATH, CLAIMS_PATH "/%s?fieldManager=" KUBE_FIELD_MANAGER, claims->ns, claim->name);
    auto_json json_t *unchanged =
        json_pack("{s:{s:s}}", "metadata", "resourceVersion", claim->version);
    json_object_update_recursive(patch, unchanged);
    const struct kube_request request = {
        .method = "PATCH", .path = text_str(&path), .body = patch, .timeout_ms = REQUEST_MS
    };
    return kube_send(claims->kube, &request, done, arg);
}
