#pragma once
/* The leader race when /sync has a quorum above 0 (S9). No single voter is then known to have every
 * acknowledged commit, so a candidate needs votes: the final WAL positions of other voters. */

#include "sidecar/core/view/view.h"

/* /sync has a quorum above 0 and names this member, whose vote may therefore be needed. */
bool vote_is_quorum_voter(const struct view *view);

/* This member's vote; its position is LSN_NONE if it has none to give. */
struct vote vote_own_final_position(const struct view *view);

/* How many more votes this member needs before it may acquire the leader key. */
int vote_count_missing(const struct view *view);

/* So many voters did not answer that this member cannot get its votes. */
bool vote_too_few_voters_respond(const struct view *view);

/* For a leader that cannot serve: are enough voters running to elect one of them? */
bool vote_enough_voters_running(const struct view *view);

/* May a peer that has responded with this position have WAL that this member lacks? */
bool vote_is_ahead(const struct view *view, const struct peer *peer, lsn_t position);

/* Has this member of /sync replayed WAL past the end of a timeline that the cluster has left? */
bool vote_has_discarded_wal(const struct view *view, const struct peer *peer);

/* Returns a member of /sync that has reported more WAL than this member has, or NULL. */
const struct peer *vote_find_voter_ahead(const struct view *view);
/* May a manual failover proceed without the other quorum standbys' final WAL positions? Only if
 * they have had time to report them, and none is known to have more WAL. */
bool vote_failover_may_skip(const struct view *view);
