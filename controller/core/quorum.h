#pragma once
/* What the deletion of a data pod would do to the managed etcd's quorum. Its three voters are the first two data pods
 * and the witness. Pure. */
#include "controller/core/roll.h"

/* The pod has one of the three etcd members; with external etcd none has. */
bool quorum_includes(const struct roll_view *view, const struct pod *pod);
/* Its member was asked, and does not vote. */
bool quorum_lacks(const struct roll_view *view, const struct pod *pod);
/* Both other members are seen to vote, and no other data pod with a member is terminating. */
bool quorum_holds_without(const struct roll_view *view, const struct pod *pod);
/* The deletion neither ends a quorum, nor delays one that a terminating voter's successor would restore. */
bool quorum_can_spare(const struct roll_view *view, const struct pod *pod);
