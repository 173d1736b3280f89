#pragma once
/* The leader's side of L6: the value of /failsafe, and the members that a failsafe round
 * contacts. */
#include "cluster/member.h"
#include "sidecar/act/failsafe_round.h"
#include "sidecar/act/publish.h"
#include "sidecar/core/view.h"
#include "sidecar/observe/cluster.h"

/* `self` holds this member's name and URLs, as in its member key. */

/* Called on the leader. Empties the key if failsafe mode is off. The view is marked as soon as a
 * write starts, because its outcome is unknown and this cycle's round must not rely on the previous
 * member list. */
void failsafe_key_publish(struct publish *publish, const struct cluster *cluster,
                          const struct member *self, struct view *view);
/* Called in every cycle. */
void failsafe_key_set_round(struct failsafe_round *round, const struct cluster *cluster,
                            const struct member *self, const struct view *view);
