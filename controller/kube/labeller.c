#include "controller/kube/labeller.h"

#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"

enum {
    PATCH_MS = 5000,
    BACKOFF_MIN_MS = 100,
    BACKOFF_MAX_MS = 3000,
};

/* One pod's label patch, from sending until success or the end of the backoff after a failure. */
struct patch {
    struct labeller *labeller;
    struct patch *next;
    char name[LIMIT_KUBE_NAME];
    char uid[LIMIT_UID];
    struct http_call *call;
    struct source *timer; /* ends the backoff */
    struct mono sent;
};

/* A pod's current backoff after consecutive failures, keyed by UID. */
struct failures {
    char uid[LIMIT_UID];
    int64_t backoff_ms;
};

struct labeller {
    struct labeller_spec spec;
    struct source *changed;
    struct patch *first;
    struct failures failures[LIMIT_PODS];
    size_t next_failure;
    struct labeller_counts counts;
};

static void patch_free(struct patch *patch)
{
    struct patch **link = &patch->labeller->first;
    while (*link != patch)
        link = &(*link)->next;
    *link = patch->next;
    http_call_free(patch->call);
    source_free(patch->timer);
    free(patch);
}

/* ---- backoff --------------------------------------------------------------------------------- */

static struct failures *find_or_add_failures(struct labeller *labeller, const char *uid)
{
    for (size_t i = 0; i < LIMIT_PODS; i++)
        if (strcmp(labeller->failures[i].uid, uid) == 0)
            return &labeller->failures[i];
    struct failures *failures = &labeller->failures[labeller->next_failure++ % LIMIT_PODS];
    *failures = (struct failures){ 0 };
    (void)text_copy(failures->uid, sizeof(failures->uid), uid);
    return failures;
}

/* Frees the patch, so that the pod may be patched again. */
static void finish_patch(void *arg)
{
    struct patch *patch = arg;
    struct labeller *labeller = patch->labeller;
    struct pod *pod = pod_table_find(labeller->spec.table, patch->name, patch->uid);
    if (pod != NULL)
        pod->patching = false;
    source_trigger(labeller->changed);
    patch_free(patch);
}

static void patch_failed(struct patch *patch, const struct http_result *result, const char *why)
{
    struct failures *failures = find_or_add_failures(patch->labeller, patch->uid);
    int64_t backoff_ms = failures->backoff_ms == 0 ? BACKOFF_MIN_MS : failures->backoff_ms * 2;
    failures->backoff_ms = backoff_ms > BACKOFF_MAX_MS ? BACKOFF_MAX_MS : backoff_ms;
    patch->labeller->counts.failed++;
    int64_t delay_ms = kube_retry_ms(result, failures->backoff_ms);
    log_warn("label: could not patch pod %s: %s; retrying in %d ms", patch->name, why,
             (int)delay_ms);
    source_arm_in(patch->timer, delay_ms);
}

/* ---- responses ------------------------------------------------------------------------------- */

static void handle_pod_gone(struct patch *patch)
{
    log_info("label: pod %s no longer exists; treating it as unlabelled", patch->name);
    (void)pod_table_remove(patch->labeller->spec.table, patch->name, patch->uid);
    finish_patch(patch);
}

static enum err_code read_pod(const struct patch *patch, const struct http_result *result,
                              struct pod *ret_pod, struct err *err)
{
    auto_json json_t *object = NULL;
    enum err_code code =
        kube_parse_response(patch->labeller->spec.kube, result, "pod", &object, err);
    return code != ERR_OK ? code : pod_from_json(object, patch->labeller->spec.key, ret_pod, err);
}

/* Handles the GET that checks whether the pod still exists after a label patch failed with 422
 * (another UID) or 409 (concurrent update). */
static void on_pod_fetched(void *arg, const struct http_result *result)
{
    struct patch *patch = arg;
    struct err err;
    struct pod pod;
    patch->call = http_call_free(patch->call);
    enum err_code code = read_pod(patch, result, &pod, &err);
    if (code == ERR_NOT_FOUND || (code == ERR_OK && strcmp(pod.uid, patch->uid) != 0))
        handle_pod_gone(patch);
    else
        patch_failed(patch, result,
                     code == ERR_OK ? "conflict with a concurrent update" : err.text);
}

static void patch_succeeded(struct patch *patch, const struct pod *answer)
{
    struct labeller *labeller = patch->labeller;
    int64_t took_ms = mono_diff(clock_mono(), patch->sent);
    labeller->counts.last_ms = took_ms;
    find_or_add_failures(labeller, patch->uid)->backoff_ms = 0;
    (void)pod_table_put(labeller->spec.table, answer);
    struct pod *pod = pod_table_find(labeller->spec.table, patch->name, patch->uid);
    if (pod != NULL)
        pod->maybe_primary = false;
    log_info("label: pod %s: %s=%s%s written in %d ms", patch->name, labeller->spec.key,
             answer->label, answer->reads ? " and " POD_READS_LABEL : "", (int)took_ms);
    finish_patch(patch);
}

static void on_patched(void *arg, const struct http_result *result)
{
    struct patch *patch = arg;
    struct err err;
    struct pod pod;
    patch->call = http_call_free(patch->call);
    enum err_code code = read_pod(patch, result, &pod, &err);
    if (code == ERR_OK)
        patch_succeeded(patch, &pod);
    else if (code == ERR_NOT_FOUND)
        handle_pod_gone(patch);
    else if (code == ERR_CONFLICT || (result->code == ERR_OK && result->status == 422))
        patch->call =
            kube_get(patch->labeller->spec.kube, PATCH_MS, on_pod_fetched, patch,
                     "/api/v1/namespaces/%s/pods/%s", patch->labeller->spec.ns, patch->name);
    else
        patch_failed(patch, result, err.text);
}

void labeller_patch_labels(struct labeller *labeller, struct pod *pod, const struct label_op *op)
{
    struct patch *patch = mem_struct(struct patch);
    patch->labeller = labeller;
    patch->next = labeller->first;
    labeller->first = patch;
    memcpy(patch->name, pod->name, sizeof(patch->name));
    memcpy(patch->uid, pod->uid, sizeof(patch->uid));
    patch->timer = loop_timer(labeller->spec.loop, finish_patch, patch);
    pod->patching = true;
    pod->maybe_primary |= text_equal(op->value, labeller->spec.primary);
    pod->strays_ended &= !op->demoted && !pod->maybe_primary;
    auto_json json_t *body =
        json_pack("{s:{s:s,s:{s:s?,s:s?,s:s?}}}", "metadata", "uid", patch->uid, "labels",
                  labeller->spec.key, op->value, POD_READS_LABEL, op->reads ? "true" : NULL,
                  POD_DEMOTED_LABEL, op->demoted ? "true" : NULL);
    int64_t timeout_ms = kube_lease_write_timeout_ms(labeller->spec.lease, PATCH_MS);
    auto_text struct text path =
        text_newf(LIMIT_PATH,
                  "/api/v1/namespaces/%s/pods/%s?fieldManager=" KUBE_FIELD_MANAGER "&timeout=%dms",
                  labeller->spec.ns, patch->name, (int)timeout_ms);
    const struct kube_request request = {
        .method = "PATCH", .path = text_str(&path), .body = body, .timeout_ms = timeout_ms
    };
    labeller->counts.sent++;
    patch->sent = clock_mono();
    patch->call = kube_send(labeller->spec.kube, &request, on_patched, patch);
}

struct labeller *labeller_new(const struct labeller_spec *spec)
{
    struct labeller *labeller = mem_struct(struct labeller);
    labeller->spec = *spec;
    labeller->changed = loop_defer(spec->loop, spec->changed, spec->arg);
    return labeller;
}

struct labeller *labeller_free(struct labeller *labeller)
{
    if (labeller == NULL)
        return NULL;
    while (labeller->first != NULL)
        patch_free(labeller->first);
    source_free(labeller->changed);
    free(labeller);
    return NULL;
}

const struct labeller_counts *labeller_counts(const struct labeller *labeller)
{
    return &labeller->counts;
}
