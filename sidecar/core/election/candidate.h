#pragma once
/* The leader race: which member may become leader (docs/internals/design.md, "Leader race"). */

#include "sidecar/core/decide.h"
#include "sidecar/core/view/view.h"

/* Is this member eligible to lead, regardless of the other candidates (S1, S4, S6, S7)? If not,
 * `ret_why` has the reason. */
bool candidate_is_eligible(const struct view *view, char ret_why[LIMIT_REASON]);

/* Returns why the basis of this member's promotion does not hold any more (V5), or NULL. */
const char *candidate_objection(const struct view *view);
/* Does this member have every commit, and would it take over from a candidate that may not? */
bool candidate_offers_all_commits(const struct view *view);

/* Only a failover that names this member could promote it, and there is none. */
bool candidate_lacks_request(const struct view *view);

/* Called in every cycle before the decision. */
void candidate_update_memory(struct view *view);

/* Decides for a running standby while there is no leader: acquire the leader key, poll the other
 * members first, or wait and give the reason. Always returns true. */
bool candidate_decide_leader_race(const struct view *view, struct decision *decision);

/* Would this member compete without a request, once the leader key is released? */
bool candidate_would_race(const struct view *view);

/* Decides for a stopped last leader that has all of the cluster's WAL (V2): acquire the leader key,
 * or wait for it. Returns false if this member may not lead. */
bool candidate_decide_resumption(const struct view *view, struct decision *decision);

/* With quorum commit, turns a decision to wait into one to stop streaming, so that this standby can
 * report its final WAL position to the failover candidates (S9). */
void candidate_disconnect_to_vote(const struct view *view, struct decision *decision);

/* The properties by which the leader race ranks a member. */
struct candidate {
    const struct timeline *timeline;
    lsn_t position; /* the received LSN */
    int priority;   /* failover_priority */
    const char *name;
};

/* A total order by timeline history, received LSN, failover_priority and name (the smaller name is
 * better). Returns a negative value if `a` is the worse candidate. */
int candidate_cmp(const struct candidate *a, const struct candidate *b);
