#include "sidecar/core/election/vote.h"

#include <string.h>

#include "sidecar/core/election/takeover.h"
#include "sidecar/core/rejoin/history.h"

enum { VOTES_TIMEOUT_MS = 2000 };

/*
 * Identifies a leader race. Acquiring the key or changing the voters changes this number, and the
 * acquiring transaction compares both revisions, so a vote cannot be used after its race.
 */
static int64_t leader_race_id(const struct dcs_view *dcs)
{
    int64_t holder = dcs->holder.mod_revision;
    return holder > dcs->sync.mod_revision ? holder : dcs->sync.mod_revision;
}

bool vote_is_quorum_voter(const struct view *view)
{
    return view->dcs.sync.quorum > 0 && sync_lists_member(&view->dcs.sync, view->self);
}

/* Votes only without an upstream, or it could still confirm a commit of a frozen former primary. */
struct vote vote_own_final_position(const struct view *view)
{
    const struct pg_view *pg = &view->pg;
    if (!vote_is_quorum_voter(view) || view->dcs.leader_exists || !view_standby_is_running(view) ||
        pg->standby.upstream[0] != '\0')
        return (struct vote){ .position = LSN_NONE };
    return (struct vote){ .revision = leader_race_id(&view->dcs),
                          .position = pg->standby.final_position };
}

bool vote_is_ahead(const struct view *view, const struct peer *peer, lsn_t position)
{
    return peer->timeline.tli > view->pg.timeline.tli || position > view->pg.position;
}

/* Patroni may have named such a voter. One that merely lags in replay also
 * reports an earlier timeline, but can have received the latest commits. */
bool vote_has_discarded_wal(const struct view *view, const struct peer *peer)
{
    uint32_t tli = peer->timeline.tli;
    if (tli == 0 || tli >= view->pg.timeline.tli || !history_is_latest(view))
        return false;
    lsn_t replayed = peer->member.replay_lsn;
    return peer->member.timeline == tli &&
           replayed > view_position_in_history(view, tli, UINT64_MAX);
}

static bool peer_reported_no_more_wal(const struct view *view, const struct peer *peer)
{
    const struct vote *vote = &peer->vote;
    bool of_this_race =
        vote->revision == leader_race_id(&view->dcs) || vote->revision == VOTE_OF_PATRONI;
    return peer->answered && of_this_race && vote->position != LSN_NONE &&
           !vote_is_ahead(view, peer, vote->position);
}

/* One of any quorum + 1 voters has every acknowledged commit, and so has the last leader (S1). */
int vote_count_missing(const struct view *view)
{
    const struct sync_state *sync = &view->dcs.sync;
    if (!vote_is_quorum_voter(view) || strcmp(sync->leader, view->self) == 0)
        return 0;
    int missing = sync->quorum;
    for (size_t i = 0; i < view->dcs.n_peers && missing > 0; i++) {
        const struct peer *peer = &view->dcs.peers[i];
        if (!peer_reported_no_more_wal(view, peer))
            continue;
        if (strcmp(sync->leader, peer->member.name) == 0)
            return 0;
        missing -= names_has(&sync->standbys, peer->member.name);
    }
    return missing;
}

bool vote_too_few_voters_respond(const struct view *view)
{
    const struct sync_state *sync = &view->dcs.sync;
    int reachable = 0;
    for (size_t i = 0; i < view->dcs.n_peers; i++) {
        const struct peer *peer = &view->dcs.peers[i];
        reachable += sync_lists_member(sync, peer->member.name) && (!peer->asked || peer->answered);
    }
    return reachable < sync->quorum;
}

bool vote_enough_voters_running(const struct view *view)
{
    const struct sync_state *sync = &view->dcs.sync;
    int running = 0;
    for (size_t i = 0; i < view->dcs.n_peers; i++) {
        const struct peer *peer = &view->dcs.peers[i];
        running += names_has(&sync->standbys, peer->member.name) && peer->has_key &&
                   view_peer_is_running(peer);
    }
    return sync->quorum == 0 || running > sync->quorum;
}

const struct peer *vote_find_voter_ahead(const struct view *view)
{
    for (size_t i = 0; i < view->dcs.n_peers; i++) {
        const struct peer *peer = &view->dcs.peers[i];
        lsn_t position = peer->vote.position != LSN_NONE ? peer->vote.position : peer->position;
        if (peer->answered && !vote_has_discarded_wal(view, peer) &&
            sync_lists_member(&view->dcs.sync, peer->member.name) &&
            vote_is_ahead(view, peer, position))
            return peer;
    }
    return NULL;
}

bool vote_failover_may_skip(const struct view *view)
{
    int64_t age_ms = view->dcs.failover.age_ms;
    if (!takeover_accepts_loss(view) ||
        (age_ms < VOTES_TIMEOUT_MS && age_ms < view->policy.ttl_ms / 2))
        return false;
    for (size_t i = 0; i < view->dcs.n_peers; i++)
        if (!view->dcs.peers[i].asked)
            return false;
    return vote_find_voter_ahead(view) == NULL;
}
