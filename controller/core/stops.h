#pragma once
/* Decides when a terminating member may stop. No I/O.
 *
 * Evictions, deletions and a scale-in can overlap, and Kubernetes signals their pods at once. A
 * member that is listed in pgvigil/stops keeps running after the signal, so the controller can let
 * them go one at a time. The primary keeps half of its grace period for the handover, and other
 * members a quarter of theirs. */
#include "controller/core/rollout.h"

enum {
    STOPS_NO_PRIMARY_MS = 15000, /* after this long without a primary, a delay protects nothing */
    STOPS_STARTING_MS = 60000,   /* a pod of this age is expected to become a standby */
};

struct stop_plan {
    struct names waiting;   /* the members that must not stop yet, terminating or not */
    const struct pod *held; /* a terminating pod among them, or NULL */
    const char *reason;     /* what `held` is waiting for; a static string */
};
/* Call before each decision. */
void stops_track(struct rollout_view *view);
struct stop_plan stops_decide(const struct rollout_view *view);

/* Returns true if the pod has ended, or is terminating and not in `waiting`. */
bool stops_is_leaving(const struct rollout_view *view, const struct names *waiting,
                      const struct pod *pod);
