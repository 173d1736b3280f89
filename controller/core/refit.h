#pragma once
/* Gives new claims the size and class of the current values. No I/O.
 *
 * The StatefulSet creates claims from templates that cannot change. One that differs from the values
 * is created again, but only if it cannot hold anything of value:
 *
 * - it has never had a volume; or
 * - an empty volume was made for it and for the present pod, which has never been ready, and a
 *   working primary and an etcd quorum do not depend on that member.
 *
 * As in core/replacement.h, a finalizer holds the deleted pod meanwhile, and the evidence is checked
 * again once it has stopped. Each claim is judged by itself. */
#include "controller/core/rollout.h"

enum {
    REFIT_SAME_POD_MS = 10000, /* the StatefulSet creates a pod this soon after its claims */
    REFIT_PENDING_MS = 30000,  /* time for an earlier installation's claim to find its volume */
    REFIT_CLONE_MS = 60000,    /* an older pod keeps cloning, unless the data cannot fit */
    REFIT_STOP_MS = 60000,     /* after the pod's grace period */
    REFIT_DOUBT_MS = 15000,    /* after it has stopped */
    REFIT_REFUSED_MS = 120000, /* the templates apply for this long after a refused claim */
};

/* Returns true if it has set `decision`. */
bool refit_rule(const struct rollout_view *view, struct rollout_decision *decision);
/* Returns true if this claim is about to be created again. */
bool refit_is_due(const struct rollout_view *view, int ordinal, enum claim_kind kind);
bool refit_holds_stopped_pod(const struct rollout_view *view);
