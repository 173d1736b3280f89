#pragma once
/* The leader's side of L6: what /failsafe should contain, and whom a round asks. */
#include "cluster/member.h"
#include "sidecar/act/failsafe_round.h"
#include "sidecar/act/publish.h"
#include "sidecar/core/view.h"
#include "sidecar/observe/cluster.h"

/* `self`: our name and URLs, as in the member key. */

/* As leader. Where the mode is off, the key is emptied. A write is in doubt from its start, and the view
 * is told so: the round of this very cycle must not ask the former members only. */
void failsafe_key_publish(struct publish *publish, const struct cluster *cluster,
                          const struct member *self, struct view *view);
/* In every cycle. */
void failsafe_key_set_round(struct failsafe_round *round, const struct cluster *cluster,
                            const struct member *self, const struct view *view);
