#pragma once
/* Reads and writes the controllers' Lease, following the election rules in core/election.h. */
#include "controller/core/election.h"
#include "controller/kube/kube.h"

struct kube_lease;

struct kube_lease_spec {
    struct loop *loop;
    struct kube *kube;
    const char *ns;   /* copied, like all strings here */
    const char *name; /* "db-controller" */
    const char *self;
    loop_fn *changed; /* called from the event loop when the Lease is acquired or lost */
    void *arg;
};

struct kube_lease *kube_lease_new(const struct kube_lease_spec *spec);
/* Gives up the Lease for shutdown, with immediate local effect. Returns true if a request to
 * release it is in flight; kube_lease_resigned reports when that has finished. */
bool kube_lease_resign(struct kube_lease *lease);
bool kube_lease_resigned(const struct kube_lease *lease);
struct kube_lease *kube_lease_free(struct kube_lease *lease);

/* Returns true if this controller holds the Lease at `now`, so that only it may write. */
bool kube_lease_held(const struct kube_lease *lease, struct mono now);
/* Returns the timeout for a write that starts now: at most `ms`, and no longer than the Lease
 * remains valid, because a later write could overwrite the next holder's changes. */
int64_t kube_lease_write_timeout_ms(const struct kube_lease *lease, int64_t ms);
/* Returns the Lease's holderIdentity as last read, or "". Borrowed. */
const char *kube_lease_holder(const struct kube_lease *lease);

void kube_lease_set_ttl(struct kube_lease *lease, int64_t ttl_ms);
/* Sets whether this controller shares the primary's node, and which controller could take over the
 * Lease. `successor` is copied and may be NULL. */
void kube_lease_set_placement(struct kube_lease *lease, bool on_primary_node,
                              const char *successor);
/* Sets whether the holder's pod is terminating. The Lease is then polled rapidly, because it is
 * about to be released. */
void kube_lease_set_holder_terminating(struct kube_lease *lease, bool terminating);
/* Suspends Lease handovers for a minute. Call when a node may have been lost, because a controller
 * on it appears ready until Kubernetes notices. */
void kube_lease_suspend_handover(struct kube_lease *lease);
