#pragma once
/* Determines how deleting a data pod would affect the quorum of managed etcd, whose three voters
 * are the first two data pods and the witness. No I/O. */
#include "controller/core/rollout.h"

/* Returns true if the data pod runs one of the three etcd members; never with external etcd. */
bool quorum_pod_is_etcd_member(const struct rollout_view *view, const struct pod *pod);
/* Returns true if the pod's etcd member has been polled and is not voting. */
bool quorum_is_not_voting(const struct rollout_view *view, const struct pod *pod);
/* Returns true if the other data voter and the witness vote, and the former is not terminating. */
bool quorum_survives_without_pod(const struct rollout_view *view, const struct pod *pod);
/* Returns true if deleting the pod neither breaks the quorum nor delays its return once a
 * terminating voter has been replaced. */
bool quorum_allows_pod_deletion(const struct rollout_view *view, const struct pod *pod);
