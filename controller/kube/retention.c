#include "controller/kube/retention.h"

#include "base/log.h"

enum { EFFECT_MS = 200, FAILURE_MS = 30000 };

static void on_patched(void *arg, const struct http_result *result)
{
    struct retention *retention = arg;
    struct err err;
    enum err_code code = kube_response_to_err_code(retention->claims->kube, result, &err);
    bool failed = code != ERR_OK && code != ERR_CONFLICT && code != ERR_NOT_FOUND;
    if (failed)
        log_warn("fleet: could not protect a claim from pruning: %s; will retry", err.text);
    retention->due = mono_add(loop_now(retention->claims->loop), failed ? FAILURE_MS : EFFECT_MS);
    retention->call = http_call_free(retention->call);
}

/* An unbound claim has nothing to lose, and a patch would conflict with the scheduler's. */
static const struct claim *next_claim(const struct storage_view *storage)
{
    for (enum claim_kind kind = CLAIM_DATA; storage->known && kind < CLAIM_KINDS; kind++) {
        for (int i = 0; storage->wanted[kind].size_bytes > 0 && i < LIMIT_MEMBERS; i++) {
            const struct claim *claim = &storage->members[i].claims[kind];
            if (claim->prunable && claim->capacity_bytes > 0 && !claim->deleting)
                return claim;
        }
    }
    return NULL;
}

void retention_step(struct retention *retention)
{
    const struct claim *claim = next_claim(&retention->claims->view);
    if (claim == NULL || retention->call != NULL ||
        mono_before(loop_now(retention->claims->loop), retention->due))
        return;
    auto_json json_t *patch = json_pack("{s:{s:{s:s}}}", "metadata", "annotations",
                                        CLAIM_SYNC_OPTIONS, "Prune=false,Delete=false");
    retention->call = claims_patch(retention->claims, claim, patch, on_patched, retention);
}
