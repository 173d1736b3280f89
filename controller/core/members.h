#pragma once
/* The controller's one decision about the members' pods: which to replace, remove or admit, which
 * terminating ones may stop, and which may be evicted. The chart only states what is wanted, so the
 * result does not depend on the tool that applied it. No I/O. */
#include "controller/core/rollout.h"
#include "controller/core/stops.h"

struct members_plan {
    struct rollout_decision step;
    struct stop_plan stops;
    const struct pod *budget_exempt; /* the pod outside the disruption budget, or NULL */
    const struct pod *blocked;       /* see witness_blocked_pod */
    /* These two apply, in this order, if `step` has no action. */
    const struct pod *uncordoned; /* the successor of a primary on a cordoned node, or NULL */
    const char *removed;          /* see removal_next_member */
};

/* Updates the fields of `view` that remember the past, such as healthy_since. */
void members_track(struct rollout_view *view);
struct members_plan members_decide(const struct rollout_view *view);
/* Call when a step is started. */
void members_note_step(struct rollout_view *view, const struct rollout_decision *step);
/* Call instead of acting. A controller that polls no evidence must not run out of patience. */
void members_stand_by(struct rollout_view *view);
