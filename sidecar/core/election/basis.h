#pragma once
/* Why this member may be promoted, and whether that still holds (V5). Nothing here is remembered: it
 * is derived from the keys during the leader race, and read from the holder record after it. */

#include "sidecar/core/view/view.h"

/* This member may have been the last primary. It only forbids, so a doubt counts. */
bool basis_may_be_last_primary(const struct view *view);
/* That, and no other member has begun a promotion since. */
bool basis_is_last_copy(const struct view *view);
/* This member is known to be the last primary, and has the WAL that it published. */
bool basis_is_intact_primary(const struct view *view);

/* What an acquisition of the leader key stores now. */
struct race basis_of_race(const struct view *view);
/* What a release of the key stores: the basis of a promotion that was given up, or nothing. */
struct race basis_after_release(const struct view *view);
/* The basis of this member's present or next promotion. Never BASIS_UNKNOWN. */
enum race_basis basis_of_promotion(const struct view *view);
/* This member is known to have every commit, so it does not need the archive. */
bool basis_has_all_commits(const struct view *view);

/* This member's promotion is allowed only because /failover named it. */
bool basis_rests_on_request(const struct view *view);
/* That request has been deleted, or replaced by one for something else. */
bool basis_request_is_withdrawn(const struct view *view);

/* This member may lack commits, has not come as far as S4, and a failover now names another. */
bool basis_is_overruled(const struct view *view);

/* Another member that may lack commits has acquired the key, and has not come as far as S4. */
bool basis_of_other_is_open(const struct view *view);
/* Returns a member with all commits to which this one, which may lack some, yields; or NULL. */
const struct peer *basis_yields_to(const struct view *view);

/* Once per cycle, before the decision. */
void basis_update_memory(struct view *view);
/* Has this member's server failed while it had the key, in this outage? Then nobody yields to it. */
bool basis_has_failed_to_lead(const struct view *view);
/* Must the peers be asked, to see whether one that offers to take over is still alive? */
bool basis_polls_offer(const struct view *view);
