#pragma once
/* Rules for a witness that has no vote to lose; core/rollout.h replaces one that has. No I/O.
 *
 * A witness pod is created with a scheduling gate, and its Deployment keeps the old pod until a new
 * one is ready. Kubernetes therefore neither starts nor stops a witness by itself. The controller
 * replaces it by scaling the Deployment to 0 and back, because the old ReplicaSet would recreate a
 * deleted pod. Each rule returns true if it has set `decision`. */
#include "controller/core/rollout.h"

enum {
    WITNESS_BLOCKING_MS = 5000, /* long enough for a new vote to become visible */
    WITNESS_REPORT_MS = 60000,  /* a pod may well be without a node for this long in a drain */
    WITNESS_STOPPED_MS = 30000, /* time to scale the other workloads to 0 as well */
};

/* Scales the Deployment up again once its pods have been deleted. */
bool witness_rule_recreate(const struct rollout_view *view, struct rollout_decision *decision);
/* Scales up a witness that somebody has left at 0 beside data pods. The chart sets no replicas. */
bool witness_rule_start(const struct rollout_view *view, struct rollout_decision *decision);
/* Replaces an outdated witness that has never voted. */
bool witness_rule_replace_idle(const struct rollout_view *view, struct rollout_decision *decision);
/* Replaces a witness that has taken, or could take, the node that a data voter's volume is on. */
bool witness_rule_make_room(const struct rollout_view *view, struct rollout_decision *decision);
/* Lifts the gate once both data voters have nodes. Without them, a witness could not join etcd. */
bool witness_rule_admit(const struct rollout_view *view, struct rollout_decision *decision);

/* Returns true if a data voter is unschedulable while a witness that has never voted has a node. */
bool witness_may_block_data_pod(const struct rollout_view *view);
/* Returns a data voter that the scheduler keeps off the node of a witness that has voted, or NULL.
 * Moving that witness would cost the quorum, so this is only reported. */
const struct pod *witness_blocked_pod(const struct rollout_view *view);
