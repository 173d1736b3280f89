#include "controller/members/replacer.h"

#include <string.h>

#include "base/clean.h"
#include "base/log.h"
#include "controller/core/labels.h"
#include "controller/core/replacement_evidence.h"
#include "controller/kube/pods.h"
#include "controller/kube/quantity.h"
#include "controller/kube/quota.h"

#define REMOVE_FINALIZERS "$deleteFromPrimitiveList/finalizers"

enum { REQUEST_MS = 5000 };

static void report_step(const struct replacer *replacer, const char *member)
{
    const char *kind = claim_kind_name(replacer->step.kind);
    switch (replacer->step.action) {
    case REPLACEMENT_HOLD_POD:
        if (replacer->step.refit)
            warnings_note(
                replacer->warnings, "ClaimRecreating",
                "the new claim %s-%s does not have the size or class of the values; creating it again",
                kind, member);
        else
            warnings_note(replacer->warnings, "MemberReplacing",
                          "stopping %s to replace its claims", member);
        break;
    case REPLACEMENT_DELETE_CLAIM:
        log_info("fleet: deleted the claim %s-%s", kind, member);
        break;
    case REPLACEMENT_CREATE_CLAIM:
        log_info("fleet: created the claim %s-%s with %s", kind, member,
                 quantity_format(replacer->step.bytes).text);
        break;
    case REPLACEMENT_COMPLETE:
        warnings_note(replacer->warnings, "MemberReplaced", "%s runs on its new claims", member);
        break;
    case REPLACEMENT_REFUSE:
        warnings_report(replacer->warnings, "ReplacementRefused", "%s keeps its claims: %s", member,
                        replacer->reason);
        break;
    case REPLACEMENT_ACCEPT:
    case REPLACEMENT_UNPROTECT_CLAIM:
    case REPLACEMENT_RELEASE_POD:
        break;
    }
}

static void on_response(void *arg, const struct http_result *result)
{
    struct replacer *replacer = arg;
    auto_text struct text member =
        text_newf(LIMIT_PATH, "%s-%d", replacer->claims->set, replacer->step.ordinal);
    struct err err;
    enum err_code code = kube_response_to_err_code(replacer->claims->kube, result, &err);
    /* A quota may still count the deleted claim at the first attempt. */
    replacer->refusals = code == ERR_REFUSED ? replacer->refusals + 1 : 0;
    if (replacer->refusals > 1 && replacer->step.refit)
        replacer->claims->view.refused_at = loop_now(replacer->claims->loop);
    if (code == ERR_OK)
        report_step(replacer, text_str(&member));
    else if (code == ERR_REFUSED)
        warnings_report(replacer->warnings, "ReplacementDelayed",
                        "Kubernetes refused a step in the replacement of %s; will retry. %s",
                        text_str(&member), err.text);
    replacer->done(replacer->arg, result);
}

/* Steals `body`. `name` is NULL for the collection. */
static struct http_call *send_request(struct replacer *replacer, const char *method,
                                      const char *collection, const char *name, json_t *body)
{
    auto_json json_t *owned = body;
    auto_text struct text path =
        text_newf(LIMIT_PATH, "/api/v1/namespaces/%s/%s", replacer->claims->ns, collection);
    if (name != NULL)
        text_addf(&path, "/%s", name);
    const struct kube_request request = { .method = method,
                                          .path = text_str(&path),
                                          .body = owned,
                                          .strategic = text_equal(method, "PATCH"),
                                          .timeout_ms = REQUEST_MS };
    return kube_send(replacer->claims->kube, &request, on_response, replacer);
}

/* Returns the claim that the StatefulSet would create, but with the wanted size and class. */
static json_t *new_claim(const struct replacer *replacer, const char *pod, const char *pod_uid,
                         const json_t *set, uint64_t bytes)
{
    const char *kind = claim_kind_name(replacer->step.kind);
    const struct claim_wanted *wanted = &replacer->claims->view.wanted[replacer->step.kind];
    const char *class = wanted->class;
    json_t *claim = json_object(), *template;
    size_t at;
    json_array_foreach (json_at_path(set, "spec.volumeClaimTemplates"), at, template) {
        auto_json json_t *copy = json_deep_copy(template);
        if (text_equal(json_text_at_path(copy, "metadata.name"), kind))
            json_object_update(claim, copy);
    }
    auto_json json_t *changes = json_pack(
        "{s:{s:o,s:O,s:{s:s*,s:s,s:s}},s:{s:s?,s:{s:{s:s}}}}", "metadata", "name",
        json_sprintf("%s-%s", kind, pod), "labels", json_at_path(set, "spec.selector.matchLabels"),
        "annotations", CLAIM_REPLACED_POD, pod_uid, CLAIM_VALUES_SIZE,
        quantity_format(wanted->size_bytes).text, CLAIM_VALUES_CLASS, class, "spec",
        "storageClassName", class[0] != '\0' ? class : NULL, "resources", "requests", "storage",
        quantity_format(bytes).text);
    json_object_update_recursive(claim, changes);
    return claim;
}

static json_t *without_finalizer(const char *uid, const char *finalizer)
{
    return json_pack("{s:{s:s,s:[s]}}", "metadata", "uid", uid, REMOVE_FINALIZERS, finalizer);
}

static struct http_call *annotate(struct replacer *replacer, const struct claim *claim,
                                  json_t *annotations)
{
    auto_json json_t *patch = json_pack("{s:{s:o}}", "metadata", "annotations", annotations);
    return claims_patch(replacer->claims, claim, patch, on_response, replacer);
}

static struct http_call *refuse(struct replacer *replacer, const struct claim *claim,
                                const char *reason)
{
    replacer->step.action = REPLACEMENT_REFUSE;
    replacer->reason = reason;
    return annotate(replacer, claim,
                    json_pack("{s:n,s:s}", CLAIM_REPLACE, CLAIM_REPLACE_REFUSED, reason));
}

/* Volumes of another class may count against another quota. */
static uint64_t earlier_growth_bytes(const struct replacer *replacer)
{
    const struct claim_wanted *wanted = replacer->claims->view.wanted;
    return text_equal(wanted[replacer->dry_run.next].class, wanted[CLAIM_DATA].class)
               ? replacer->dry_run.growth_bytes
               : 0;
}

/* The quota must also have room for what the member's claims grow by together. */
static uint64_t dry_run_bytes(const struct replacer *replacer, const struct claim *old)
{
    uint64_t growth = earlier_growth_bytes(replacer);
    if (replacer->dry_run.class_only)
        return 1;
    return replacer->step.bytes + (growth > old->request_bytes ? growth - old->request_bytes : 0);
}

static bool quota_has_room(const struct replacer *replacer, const struct claim *old,
                           const struct http_result *result)
{
    const struct dry_run *run = &replacer->dry_run;
    auto_json json_t *status = json_parse_or_null(result->body, result->body_len);
    return quota_admits_swap(
        json_string_or_empty(status, "message"),
        (struct quota_swap){
            .old_bytes = old->request_bytes,
            .new_bytes = replacer->step.bytes,
            .same_class = claim_has_wanted_class(old, &replacer->claims->view.wanted[run->next]),
            .earlier_growth_bytes = earlier_growth_bytes(replacer) });
}

/* The evidence that the data fits assumes that the default class is the present one. Quotas are the
 * last step of admission, so a claim that only they refuse has passed the others. */
static void on_dry_run(void *arg, const struct http_result *result)
{
    struct replacer *replacer = arg;
    struct dry_run *run = &replacer->dry_run;
    const struct storage_view *storage = &replacer->claims->view;
    const struct claim *old = &storage->members[replacer->step.ordinal].claims[run->next];
    auto_json json_t *claim = NULL;
    struct err err;
    enum err_code code = kube_parse_response(replacer->claims->kube, result, "claim", &claim, &err);
    bool again = code == ERR_REFUSED && !run->class_only && quota_has_room(replacer, old, result);
    if (again || (code == ERR_REFUSED && run->class_only))
        code = ERR_OK;
    else if (code == ERR_OK && storage->wanted[run->next].class[0] == '\0' &&
             old->capacity_bytes > 0 &&
             !text_equal(json_text_at_path(claim, "spec.storageClassName"), old->class))
        code =
            err_set(&err, ERR_REFUSED,
                    "the default storage class is not its present one; set storage.%s.storageClass",
                    claim_kind_name(run->next));
    if (code == ERR_OK && !again && replacer->step.bytes > old->request_bytes)
        run->growth_bytes += replacer->step.bytes - old->request_bytes;
    if (code == ERR_OK && !again)
        run->next++;
    run->class_only = again;
    if (code == ERR_REFUSED || code == ERR_CONFLICT)
        (void)text_copy(run->refusal, sizeof(run->refusal), err.text);
    text_make_printable(run->refusal);
    /* A refusal is an answer too, and needs no pause before the next step. */
    const struct http_result answered = { .code = ERR_OK, .status = 201, .error = "", .body = "" };
    replacer->done(replacer->arg, code == ERR_OK || run->refusal[0] != '\0' ? &answered : result);
}

static struct http_call *accept_after_dry_run(struct replacer *replacer,
                                              const struct rollout_view *view,
                                              const struct claim *claim, const json_t *set)
{
    struct dry_run *run = &replacer->dry_run;
    if (!text_equal(run->version, claim->version)) {
        *run = (struct dry_run){ .next = CLAIM_DATA };
        memcpy(run->version, claim->version, sizeof(run->version));
    }
    if (run->refusal[0] != '\0')
        return refuse(replacer, claim, run->refusal);
    while (run->next < CLAIM_KINDS && view->storage->wanted[run->next].size_bytes == 0)
        run->next++;
    if (run->next == CLAIM_KINDS) {
        const struct member *leader = cluster_member(view->cluster, view->cluster->leader);
        json_t *accepted =
            claims_accepted_request(claim, view->wall, leader != NULL ? leader->timeline : 0);
        return annotate(replacer, claim,
                        json_pack("{s:o,s:n}", CLAIM_REPLACE, accepted, CLAIM_REPLACE_REFUSED));
    }
    replacer->step.kind = run->next;
    replacer->step.bytes = replacement_claim_bytes(view, run->next);
    auto_text struct text path =
        text_newf(LIMIT_PATH, CLAIMS_PATH "?dryRun=All", replacer->claims->ns);
    auto_text struct text name =
        text_newf(LIMIT_PATH, "%s-%d-new", view->set, replacer->step.ordinal);
    auto_json json_t *body = new_claim(
        replacer, text_str(&name), "", set,
        dry_run_bytes(replacer, &view->storage->members[replacer->step.ordinal].claims[run->next]));
    const struct kube_request request = {
        .method = "POST", .path = text_str(&path), .body = body, .timeout_ms = REQUEST_MS
    };
    return kube_send(replacer->claims->kube, &request, on_dry_run, replacer);
}

struct http_call *replacer_start(struct replacer *replacer, const struct rollout_view *view,
                                 const struct rollout_decision *decision, const json_t *set)
{
    static const char claims[] = "persistentvolumeclaims";
    const struct replacement_step *step = &decision->replacement;
    const struct claim *claim = &view->storage->members[step->ordinal].claims[step->kind];
    const struct pod *pod = decision->pod;
    const char *finalizer = step->refit ? POD_REFITTING_FINALIZER : POD_REPLACING_FINALIZER;
    auto_text struct text member = text_newf(LIMIT_PATH, "%s-%d", view->set, step->ordinal);
    replacer->step = *step;
    switch (step->action) {
    case REPLACEMENT_HOLD_POD:
        return send_request(
            replacer, "PATCH", "pods", pod->name,
            json_pack("{s:{s:s,s:[s],s:{s:s*}}}", "metadata", "uid", pod->uid, "finalizers",
                      finalizer, "annotations", POD_SOURCE_ANNOTATION,
                      step->refit ? NULL : labels_primary(view->cluster, view->pods)->uid));
    case REPLACEMENT_DELETE_CLAIM: /* fails if the request has just been withdrawn, or the claim bound */
        return send_request(replacer, "DELETE", claims, claim->name,
                            json_pack("{s:s,s:s,s:{s:s,s:s}}", "apiVersion", "v1", "kind",
                                      "DeleteOptions", "preconditions", "uid", claim->uid,
                                      "resourceVersion", claim->version));
    case REPLACEMENT_UNPROTECT_CLAIM:
        return send_request(replacer, "PATCH", claims, claim->name,
                            without_finalizer(claim->uid, CLAIM_PROTECTION));
    case REPLACEMENT_CREATE_CLAIM:
        return send_request(replacer, "POST", claims, NULL,
                            new_claim(replacer, text_str(&member), step->refit ? NULL : pod->uid,
                                      set, step->bytes));
    case REPLACEMENT_RELEASE_POD:
        return send_request(replacer, "PATCH", "pods", pod->name,
                            without_finalizer(pod->uid, finalizer));
    case REPLACEMENT_COMPLETE:
        return annotate(replacer, claim, json_pack("{s:n}", CLAIM_REPLACED_POD));
    case REPLACEMENT_REFUSE:
        return refuse(replacer, claim, decision->reason);
    case REPLACEMENT_ACCEPT:
        return accept_after_dry_run(replacer, view, claim, set);
    }
    return NULL;
}
