#include "controller/members/resizer.h"

#include <stdlib.h>

#include "base/mem.h"
#include "controller/core/growth.h"
#include "controller/core/refit.h"
#include "controller/kube/quantity.h"

enum { RETRY_MS = 2000, REFUSED_RETRY_MS = 15000, PENDING_MINUTES = 10 };

struct resize {
    struct resizer *resizer;
    const struct claim *claim;
    struct http_call *call;
    struct growth requested; /* state NONE once the growth has been reported */
    bool refused;
    struct mono retry_at, pending_since;
};

struct resizer {
    const struct claims *claims;
    struct warnings *warnings;
    int blocked;
    struct resize resizes[LIMIT_MEMBERS][CLAIM_KINDS];
};

static void on_patched(void *arg, const struct http_result *result)
{
    struct resize *resize = arg;
    const struct resizer *resizer = resize->resizer;
    const struct quantity size = quantity_format(resize->requested.bytes);
    struct err err;
    enum err_code code = kube_response_to_err_code(resizer->claims->kube, result, &err);
    resize->refused = code != ERR_OK && code != ERR_CONFLICT && code != ERR_NOT_FOUND;
    resize->retry_at =
        mono_add(loop_now(resizer->claims->loop),
                 kube_retry_ms(result, code == ERR_REFUSED ? REFUSED_RETRY_MS : RETRY_MS));
    if (code == ERR_OK)
        warnings_note(resizer->warnings, "VolumeGrowing", "requested %s for %s: %s", size.text,
                      resize->claim->name, resize->requested.reason);
    else
        resize->requested.state = GROWTH_NONE;
    if (code == ERR_REFUSED)
        warnings_report(
            resizer->warnings, "VolumeCannotGrow",
            "%s cannot grow to %s. Check the quota and allowVolumeExpansion of its storage "
            "class, or replace the member. %s",
            resize->claim->name, size.text, err.text);
    resize->call = http_call_free(resize->call);
}

static void request_size(struct resize *resize, struct growth growth, struct mono now)
{
    if (resize->call != NULL || mono_before(now, resize->retry_at))
        return;
    auto_json json_t *patch = json_pack("{s:{s:{s:{s:s}}}}", "spec", "resources", "requests",
                                        "storage", quantity_format(growth.bytes).text);
    resize->requested = growth;
    resize->call = claims_patch(resize->resizer->claims, resize->claim, patch, on_patched, resize);
}

/* Returns true if the claim should grow and cannot. */
static bool follow_decision(struct resize *resize, struct growth growth, struct mono now)
{
    const struct claim *claim = resize->claim;
    struct warnings *warnings = resize->resizer->warnings;
    mono_track_since(&resize->pending_since, growth.state == GROWTH_PENDING, now);
    resize->refused &= growth.state == GROWTH_DUE;
    switch (growth.state) {
    case GROWTH_NONE:
        break;
    case GROWTH_DUE:
        request_size(resize, growth, now);
        return resize->refused;
    case GROWTH_PENDING:
        if (claim->resize_error[0] == '\0' &&
            !mono_true_for(resize->pending_since, now, (int64_t)PENDING_MINUTES * 60000))
            break;
        if (growth.reason != NULL)
            warnings_report(warnings, "VolumeCannotGrow",
                            "%s cannot grow automatically: %s; check that pod", claim->name,
                            growth.reason);
        else
            warnings_report(
                warnings, "VolumeCannotGrow",
                "the storage driver has not enlarged %s; see \"kubectl describe pvc %s\". %s",
                claim->name, claim->name, claim->resize_error);
        return true;
    case GROWTH_BLOCKED:
        warnings_report(warnings, "VolumeCannotGrow", "%s is filling, but %s", claim->name,
                        growth.reason);
        return true;
    case GROWTH_MISMATCH:
        warnings_report(
            warnings, "VolumeMismatch",
            "the values have %s for %s, which stays as it is; correct them, or replace the member",
            growth.reason, claim->name);
        break;
    }
    return false;
}

static void report_completion(struct resize *resize)
{
    if (resize->requested.state == GROWTH_NONE || resize->call != NULL ||
        resize->claim->capacity_bytes < resize->requested.bytes)
        return;
    resize->requested.state = GROWTH_NONE;
    warnings_note(resize->resizer->warnings, "VolumeGrown", "%s now has %s", resize->claim->name,
                  quantity_format(resize->claim->capacity_bytes).text);
}

void resizer_step(struct resizer *resizer, const struct rollout_view *view)
{
    const struct storage_view *storage = &resizer->claims->view;
    if (!storage->known)
        return;
    int leader = pod_ordinal(view->set, view->cluster->leader);
    const struct member_storage *primary =
        leader >= 0 && leader < LIMIT_MEMBERS ? &storage->members[leader] : NULL;
    resizer->blocked = 0;
    for (int i = 0; i < LIMIT_MEMBERS; i++) {
        bool in_use = i < view->replicas || i == leader;
        for (enum claim_kind kind = CLAIM_DATA; in_use && kind < CLAIM_KINDS; kind++) {
            struct resize *resize = &resizer->resizes[i][kind];
            report_completion(resize);
            if (view->storage != NULL && refit_is_due(view, i, kind))
                continue;
            resizer->blocked += follow_decision(
                resize, growth_decide(storage, &storage->members[i], primary, kind), view->now);
        }
    }
}

int resizer_blocked(const struct resizer *resizer)
{
    return resizer->blocked;
}

struct resizer *resizer_new(const struct claims *claims, struct warnings *warnings)
{
    struct resizer *resizer = mem_struct(struct resizer);
    resizer->claims = claims;
    resizer->warnings = warnings;
    for (int i = 0; i < LIMIT_MEMBERS; i++)
        for (enum claim_kind kind = CLAIM_DATA; kind < CLAIM_KINDS; kind++)
            resizer->resizes[i][kind] =
                (struct resize){ .resizer = resizer,
                                 .claim = &claims->view.members[i].claims[kind] };
    return resizer;
}

struct resizer *resizer_free(struct resizer *resizer)
{
    for (int i = 0; resizer != NULL && i < LIMIT_MEMBERS; i++)
        for (enum claim_kind kind = CLAIM_DATA; kind < CLAIM_KINDS; kind++)
            http_call_free(resizer->resizes[i][kind].call);
    free(resizer);
    return NULL;
}
