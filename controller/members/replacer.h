#pragma once
/* Sends the request for one step of core/replacement.h or core/refit.h, and writes its Event. */
#include "controller/core/rollout.h"
#include "controller/kube/claims.h"
#include "controller/status/warnings.h"

struct replacer {
    /* Set by the caller, and borrowed. */
    struct claims *claims;
    struct warnings *warnings;
    http_done_fn *done;
    void *arg;

    struct replacement_step step; /* in flight */
    const char *reason;
    unsigned refusals;           /* by Kubernetes, in a row */
    struct dry_run {             /* of the new claims, one in each REPLACEMENT_ACCEPT */
        char version[LIMIT_UID]; /* of the claim with the request */
        enum claim_kind next;
        uint64_t growth_bytes; /* of the claims before `next` */
        bool class_only; /* the quota has room; a claim of one byte is to show the default class */
        char refusal[ERR_TEXT_MAX];
    } dry_run;
};

/* `set` is the StatefulSet. The caller frees the result. */
struct http_call *replacer_start(struct replacer *replacer, const struct rollout_view *view,
                                 const struct rollout_decision *decision, const json_t *set);
