#pragma once
/* The leader's side of failsafe mode: the /failsafe key, and the members to contact (L6). */
#include "cluster/member.h"
#include "sidecar/act/failsafe_round.h"
#include "sidecar/act/publish.h"
#include "sidecar/core/view/view.h"
#include "sidecar/observe/cluster.h"

/* In both functions, `self` holds this member's name and URLs, as in its member key.
 * core/lease/failsafe.h explains `only_voter`. */

/* Writes /failsafe on the leader, or empties it if the mode is not used. Clears failsafe_committed
 * in the view as soon as a write starts, so that this cycle's failsafe round does not rely on the
 * previous member list. */
void failsafe_key_publish(struct publish *publish, const struct cluster *cluster,
                          const struct member *self, bool only_voter, struct view *view);
/* Tells `round` which members must acknowledge this primary. Called in every cycle. */
void failsafe_key_set_round_members(struct failsafe_round *round, const struct cluster *cluster,
                                    const struct member *self, bool only_voter,
                                    const struct view *view);
