#include "controller/kube/slice.h"

#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"

enum {
    FAMILIES = 2,
    WRITE_MS = 5000,
    RETRY_MS = 200,
    REWRITE_MS = 10000, /* rewrite interval; slices are not watched, so this reverts manual edits */
    NO_PRIMARY_MS = 3000, /* longer than a normal takeover */
};

struct target {
    char address[LIMIT_ADDRESS]; /* "" if there is no endpoint */
    char pod[LIMIT_KUBE_NAME];
    char uid[LIMIT_UID];
    char node[LIMIT_KUBE_NAME];
};

struct slice {
    struct slices *slices;
    const char *type; /* "IPv4" */
    const char *suffix;
    struct target wanted;
    struct target sent;
    struct target confirmed;
    bool known;  /* the slice's state in the API is known, and is in `confirmed` */
    bool create; /* the slice does not exist and must be created with POST */
    struct http_call *call;
    struct source *timer;
    struct mono not_before; /* earliest next request, from Retry-After */
    struct mono begun;
};

struct slices {
    struct slices_spec spec;
    struct slice slice[FAMILIES];
    char service_uid[LIMIT_UID]; /* of the owner, which an uninstall removes; "" until it is seen */
    bool on; /* slices_route_to_primary has been called since slices_discard_cached_state */
    struct mono no_primary_since; /* since when there has been no primary, or MONO_NEVER */
};

static void send_slice(struct slice *slice);

static bool same_endpoint(const struct target *a, const struct target *b)
{
    return strcmp(a->address, b->address) == 0 && strcmp(a->uid, b->uid) == 0 &&
           strcmp(a->node, b->node) == 0;
}

static json_t *build_endpoints(const struct slice *slice)
{
    const struct target *target = &slice->sent;
    json_t *list = json_array();
    if (target->address[0] == '\0')
        return list;
    json_t *endpoint = json_pack("{s:[s],s:{s:b,s:b,s:b},s:{s:s,s:s,s:s,s:s}}", "addresses",
                                 target->address, "conditions", "ready", 1, "serving", 1,
                                 "terminating", 0, "targetRef", "kind", "Pod", "namespace",
                                 slice->slices->spec.ns, "name", target->pod, "uid", target->uid);
    if (target->node[0] != '\0')
        json_object_set_new(endpoint, "nodeName", json_string(target->node));
    json_array_append_new(list, endpoint);
    return list;
}

/* Builds the EndpointSlice, for a POST or a JSON merge patch, which replaces lists as a whole. */
static json_t *slice_body(const struct slice *slice)
{
    const struct slices_spec *spec = &slice->slices->spec;
    auto_text struct text name = text_newf(LIMIT_KUBE_NAME, "%s-%s", spec->service, slice->suffix);
    json_t *body = json_pack(
        "{s:s,s:s,s:s,s:{s:s,s:{s:s,s:s}},s:o,s:[{s:s,s:i,s:s}]}", "apiVersion",
        "discovery.k8s.io/v1", "kind", "EndpointSlice", "addressType", slice->type, "metadata",
        "name", text_str(&name), "labels", "kubernetes.io/service-name", spec->service,
        "endpointslice.kubernetes.io/managed-by", "pgvigil-controller", "endpoints",
        build_endpoints(slice), "ports", "name", "postgres", "port", spec->port, "protocol", "TCP");
    if (slice->slices->service_uid[0] != '\0')
        json_object_set_new(json_object_get(body, "metadata"), "ownerReferences",
                            json_pack("[{s:s,s:s,s:s,s:s}]", "apiVersion", "v1", "kind", "Service",
                                      "name", spec->service, "uid", slice->slices->service_uid));
    return body;
}

static void on_sent(void *arg, const struct http_result *result)
{
    struct slice *slice = arg;
    struct err err;
    slice->call = http_call_free(slice->call);
    enum err_code code = kube_response_to_err_code(slice->slices->spec.kube, result, &err);
    if (code == ERR_OK) {
        if (!slice->known || !same_endpoint(&slice->confirmed, &slice->sent))
            log_info("slice: %s endpoint of %s set to %s in %d ms", slice->type,
                     slice->slices->spec.service, slice->sent.pod[0] ? slice->sent.pod : "none",
                     (int)mono_diff(clock_mono(), slice->begun));
        slice->confirmed = slice->sent;
        slice->known = true;
        slice->create = false;
        source_arm_in(slice->timer,
                      same_endpoint(&slice->confirmed, &slice->wanted) ? REWRITE_MS : 0);
        return;
    }
    bool missing = code == ERR_NOT_FOUND && !slice->create;
    if (missing && slice->sent.address[0] == '\0') { /* no slice is as good as an empty one */
        slice->confirmed = slice->sent;
        slice->known = true;
        source_arm_in(slice->timer, REWRITE_MS);
        return;
    }
    bool appeared = code == ERR_CONFLICT && slice->create;
    slice->create = missing || (slice->create && !appeared);
    if (!missing && !appeared)
        log_warn("slice: could not write the EndpointSlice of %s: %s; will retry",
                 slice->slices->spec.service, err.text);
    slice->not_before = mono_add(clock_mono(), kube_retry_ms(result, 0));
    source_arm_in(slice->timer, kube_retry_ms(result, missing || appeared ? 0 : RETRY_MS));
}

/* Sends a request for the slice, or for its collection in the case of POST. `body` may be NULL. */
static void send_request(struct slice *slice, const char *method, const json_t *body,
                         http_done_fn *done)
{
    const struct slices_spec *spec = &slice->slices->spec;
    int64_t timeout_ms = kube_lease_write_timeout_ms(spec->lease, WRITE_MS);
    auto_text struct text path =
        text_newf(LIMIT_PATH, "/apis/discovery.k8s.io/v1/namespaces/%s/endpointslices", spec->ns);
    if (strcmp(method, "POST") != 0)
        text_addf(&path, "/%s-%s", spec->service, slice->suffix);
    text_addf(&path, "?fieldManager=" KUBE_FIELD_MANAGER "&timeout=%dms", (int)timeout_ms);
    const struct kube_request request = {
        .method = method, .path = text_str(&path), .body = body, .timeout_ms = timeout_ms
    };
    slice->begun = clock_mono();
    slice->call = kube_send(spec->kube, &request, done, slice);
}

static void send_slice(struct slice *slice)
{
    slice->sent = slice->wanted;
    auto_json json_t *body = slice_body(slice);
    send_request(slice, slice->create ? "POST" : "PATCH", body, on_sent);
}

static void on_resend_timer(void *arg)
{
    struct slice *slice = arg;
    if (slice->call == NULL && slice->slices->on)
        send_slice(slice);
}

void slices_set_service(struct slices *slices, const json_t *object)
{
    const char *uid = json_text_at_path(object, "metadata.uid");
    if (object == NULL || text_equal(uid, slices->service_uid))
        return;
    (void)text_copy(slices->service_uid, sizeof(slices->service_uid), uid);
    for (int i = 0; slices->on && i < FAMILIES; i++)
        source_arm_at(slices->slice[i].timer, mono_max(clock_mono(), slices->slice[i].not_before));
}

struct slices *slices_new(const struct slices_spec *spec)
{
    static const struct {
        const char *type, *suffix;
    } families[FAMILIES] = { { "IPv4", "ipv4" }, { "IPv6", "ipv6" } };
    struct slices *slices = mem_struct(struct slices);
    slices->spec = *spec;
    slices->no_primary_since = MONO_NEVER;
    for (int i = 0; i < FAMILIES; i++) {
        struct slice *slice = &slices->slice[i];
        slice->slices = slices;
        slice->type = families[i].type;
        slice->suffix = families[i].suffix;
        slice->timer = loop_timer(spec->loop, on_resend_timer, slice);
    }
    return slices;
}

struct slices *slices_free(struct slices *slices)
{
    if (slices == NULL)
        return NULL;
    for (int i = 0; i < FAMILIES; i++) {
        http_call_free(slices->slice[i].call);
        source_free(slices->slice[i].timer);
    }
    free(slices);
    return NULL;
}

/* Returns true for the first NO_PRIMARY_MS without a primary, when the slice is left as it is.
 * Emptying it would make kube-proxy delay the change to the new primary by its minimum sync period,
 * one second by default. The former primary no longer accepts writes anyway. */
static bool within_failover_grace(struct slices *slices, const struct pod *primary)
{
    struct mono now = clock_mono();
    slices->no_primary_since =
        primary != NULL ? MONO_NEVER : mono_min(slices->no_primary_since, now);
    return primary == NULL && mono_diff(now, slices->no_primary_since) < NO_PRIMARY_MS;
}

void slices_route_to_primary(struct slices *slices, const struct pod *primary)
{
    if (within_failover_grace(slices, primary))
        return;
    slices->on = true;
    for (int i = 0; i < FAMILIES; i++) {
        struct slice *slice = &slices->slice[i];
        struct target wanted = { 0 };
        bool v6 = i == 1;
        const char *address = "";
        if (primary != NULL)
            address = (strchr(primary->address, ':') != NULL) == v6 ? primary->address
                                                                    : primary->secondary_address;
        (void)text_copy(wanted.address, sizeof(wanted.address), address);
        if (address[0] != '\0') {
            (void)text_copy(wanted.pod, sizeof(wanted.pod), primary->name);
            (void)text_copy(wanted.uid, sizeof(wanted.uid), primary->uid);
            (void)text_copy(wanted.node, sizeof(wanted.node), primary->node);
        }
        bool changed = !slice->known || !same_endpoint(&wanted, &slice->confirmed);
        slice->wanted = wanted;
        /* After a failed write of the same endpoint, wait for the retry timer. */
        if (changed && slice->call == NULL && !mono_before(clock_mono(), slice->not_before) &&
            !(source_armed(slice->timer) && same_endpoint(&wanted, &slice->sent)))
            send_slice(slice);
    }
}

bool slices_are_behind(const struct slices *slices)
{
    for (int i = 0; slices->on && i < FAMILIES; i++) {
        const struct slice *slice = &slices->slice[i];
        if (!slice->known || slice->create || !same_endpoint(&slice->wanted, &slice->confirmed))
            return true;
    }
    return false;
}

static void on_removed(void *arg, const struct http_result *result)
{
    struct slice *slice = arg;
    struct err err;
    slice->call = http_call_free(slice->call);
    enum err_code code = kube_response_to_err_code(slice->slices->spec.kube, result, &err);
    slice->known = code == ERR_OK || code == ERR_NOT_FOUND;
    if (code == ERR_OK)
        log_info("slice: removed the %s EndpointSlice of %s because the Service selects by label",
                 slice->type, slice->slices->spec.service);
    if (slice->known)
        return;
    log_warn("slice: could not remove the EndpointSlice of %s: %s; will retry",
             slice->slices->spec.service, err.text);
    source_arm_in(slice->timer, kube_retry_ms(result, code == ERR_REFUSED ? REWRITE_MS : RETRY_MS));
}

void slices_remove(struct slices *slices)
{
    for (int i = 0; i < FAMILIES; i++) {
        struct slice *slice = &slices->slice[i];
        if (!slice->known && slice->call == NULL && !source_armed(slice->timer))
            send_request(slice, "DELETE", NULL, on_removed);
    }
}

void slices_discard_cached_state(struct slices *slices)
{
    slices->on = false;
    slices->no_primary_since = MONO_NEVER;
    for (int i = 0; i < FAMILIES; i++)
        slices->slice[i].known = false;
}
