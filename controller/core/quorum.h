#pragma once
/* Determines how deleting a pod would affect the quorum of managed etcd, whose three voters
 * are the first two data pods and the witness. No I/O. */
#include "controller/core/rollout.h"

enum { QUORUM_DATA_VOTERS = 2, QUORUM_MAJORITY = 2, QUORUM_DOUBT_MS = 150000 };

struct member_name {
    char text[LIMIT_KUBE_NAME];
};
/* Returns the name of the member in a data or witness pod. */
struct member_name quorum_member_name(const struct rollout_view *view, const struct pod *pod);
/* Returns the pod that runs the witness or has been admitted to do so, or NULL. */
const struct pod *quorum_witness_pod(const struct pods *pods);
/* Returns true if the pod is ready, or has been and is not seen to have lost its vote. */
bool quorum_pod_votes(const struct rollout_view *view, const struct pod *pod);
/* Returns true if etcd shows that both data voters vote, and neither is terminating. */
bool quorum_survives_without_witness(const struct rollout_view *view);
/* Returns true if the data pod runs one of the three etcd members; never with external etcd. */
bool quorum_pod_is_etcd_member(const struct rollout_view *view, const struct pod *pod);
/* Returns true if the pod's etcd member has been polled and is not voting. */
bool quorum_is_not_voting(const struct rollout_view *view, const struct pod *pod);
/* Returns true if the other data voter and the witness vote, and the former is not terminating. */
bool quorum_survives_without_pod(const struct rollout_view *view, const struct pod *pod);
/* Returns true if deleting the pod neither breaks the quorum nor delays its return once a
 * terminating voter has been replaced. */
bool quorum_allows_pod_deletion(const struct rollout_view *view, const struct pod *pod);

/* A pod stays ready for a minute after its node is lost, and for longer if a watch hangs. These
 * return true if etcd does not confirm the vote of that ready pod, or of any other. After
 * QUORUM_DOUBT_MS its readiness counts again, because the fault must be on the controller's side. */
bool quorum_doubts_vote(const struct rollout_view *view, const struct pod *pod);
bool quorum_doubts_other_vote(const struct rollout_view *view, const struct pod *pod);
void quorum_track(struct rollout_view *view);
