#include "sidecar/core/election/last_leader.h"

#include "base/text.h"
#include "sidecar/core/decision.h"
#include "sidecar/core/election/basis.h"
#include "sidecar/core/election/vote.h"
#include "sidecar/core/rejoin/history.h"
#include "sidecar/core/view/cluster_kind.h"

/* A standby reports the timeline that it replays. One in /sync receives the leader's (S10). */
static bool has_this_history(const struct view *view, const struct peer *peer)
{
    uint32_t tli = peer->timeline.tli, own = view->pg.timeline.tli;
    if (tli < own)
        return names_has(&view->dcs.sync.standbys, peer->member.name) &&
               !vote_has_discarded_wal(view, peer);
    return tli == own || tli == history_latest_timeline(&view->dcs);
}

/* A primary can have sent the first pages of a record that it never finished. */
static bool has_only_part_of_record(const struct peer *peer, lsn_t end)
{
    return peer->replayed == end && !lsn_ends_record(peer->position) && !peer->member.replay_waits;
}

static lsn_t position_of(const struct peer *peer)
{
    const struct member *member = &peer->member;
    if (peer->answered)
        return peer->position;
    return member->receive_lsn > member->xlog_location ? member->receive_lsn
                                                       : member->xlog_location;
}

/* One lost response must not hide a running standby, so its member key counts instead. */
static bool is_ahead(const struct view *view, const struct peer *peer, lsn_t end)
{
    const struct member *member = &peer->member;
    if (member->upgrade.superseded)
        return false;
    if (!peer->answered)
        return peer->has_key && view_peer_is_running(peer) &&
               member->timeline == view->pg.timeline.tli && position_of(peer) > end &&
               lsn_ends_record(position_of(peer));
    return has_this_history(view, peer) &&
           (peer->timeline.tli > view->pg.timeline.tli ||
            (peer->position > end && !has_only_part_of_record(peer, end)));
}

/* Returns the member with the most WAL after `end`, or NULL. */
static const struct peer *find_member_ahead(const struct view *view, lsn_t end)
{
    const struct peer *best = NULL;
    for (size_t i = 0; i < view->dcs.n_peers; i++) {
        const struct peer *peer = &view->dcs.peers[i];
        if (is_ahead(view, peer, end) && (best == NULL || position_of(peer) > position_of(best)))
            best = peer;
    }
    return best;
}

static bool decide_ask_members(const struct view *view, struct decision *decision,
                               const char *prefix)
{
    decision->poll_peers = true;
    for (size_t i = 0; i < view->dcs.n_peers; i++)
        if (view->dcs.peers[i].has_key && !view->dcs.peers[i].asked)
            return set_decision(decision, ACT_WAIT, "%sasking %s for its WAL position", prefix,
                                view->dcs.peers[i].member.name);
    return false;
}

/* The data itself can show it too: by a clean stop as the primary, or by its hold (W3). */
static bool ran_as_last_primary(const struct view *view)
{
    bool by_data = text_equal(view->dcs.holder.name, view->self) &&
                   (view->memory.pause.reclaims || view->pg.held);
    return cluster_kind(view)->leader_is_primary && (basis_may_be_last_primary(view) || by_data);
}

bool last_leader_is_passed(const struct view *view)
{
    return ran_as_last_primary(view) && find_member_ahead(view, view->pg.position) != NULL;
}

bool last_leader_decide_wait(const struct view *view, struct decision *decision)
{
    if (!ran_as_last_primary(view))
        return false;
    if (decide_ask_members(view, decision, "no leader: "))
        return true;
    const struct peer *ahead = find_member_ahead(view, view->pg.position);
    if (ahead == NULL)
        return false;
    const char *name = ahead->member.name;
    decision->race_blocked = true;
    if (ahead->member.tags.nofailover)
        return set_decision(
            decision, ACT_WAIT,
            "no leader: %s has WAL that this member has lost; to keep those commits, remove its tag "
            "nofailover and run \"pgvigilctl failover --candidate %s\". A failover to this member gives them up",
            name, name);
    return set_decision(
        decision, ACT_WAIT,
        "no leader: %s has WAL that this member has lost; to keep those commits, run "
        "\"pgvigilctl failover --candidate %s\"",
        name, name);
}

/* ---- a restart in place ---- */

/* Only a pause leaves the server down for long enough that its files can be replaced. After another
 * crash, a slow or inconclusive check would cause an asynchronous failover, and lose commits. */
static bool files_may_have_changed(const struct view *view)
{
    return view->memory.pause.exposed && view->pg.down.was_primary && !view->pg.in_recovery &&
           cluster_kind(view)->leader_is_primary;
}

/* Such data would be promoted with the leader key, and so without a leader race. A standby that this
 * process restarts has won that race. */
static bool returns_as_standby(const struct view *view)
{
    return view->memory.pause.exposed && basis_may_be_last_primary(view) &&
           !view->memory.owes_start && view_restarts_as_standby(view) &&
           cluster_kind(view)->leader_is_primary;
}

/* The furthest position past the verified WAL that this member is known to have had. */
struct known_end {
    const char *source; /* a member, or "/status"; NULL: there is none */
    lsn_t position;
};

/* Only the archive may have what this member has published and no standby has received. That counts
 * only while the pause lasts, because a failed check must not start an asynchronous failover.
 * Before the first checkpoint on a timeline, the check would always fail. */
static struct known_end find_end_past_verified_wal(const struct view *view)
{
    const struct pg_view *pg = &view->pg;
    lsn_t end = pg->position + (pg->down.clean_stop ? SHUTDOWN_RECORD_MAX : 0);
    end = pg->down.wal_verified_to > end ? pg->down.wal_verified_to : end;
    if (!files_may_have_changed(view))
        return (struct known_end){ NULL, LSN_NONE };
    const struct peer *ahead = find_member_ahead(view, end);
    lsn_t published = view->dcs.optime;
    if (view->policy.pause && !pg->down.just_promoted && lsn_ends_record(published) &&
        published > end && (ahead == NULL || published > position_of(ahead)))
        return (struct known_end){ "/status", published };
    return ahead != NULL ? (struct known_end){ ahead->member.name, position_of(ahead) }
                         : (struct known_end){ NULL, LSN_NONE };
}

lsn_t last_leader_required_lsn(const struct view *view)
{
    lsn_t known = find_end_past_verified_wal(view).position;
    return known > view->dcs.confirmed_lsn ? known : view->dcs.confirmed_lsn;
}

bool last_leader_decide_check(const struct view *view, struct decision *decision)
{
    if (returns_as_standby(view))
        return set_decision(decision, ACT_RELEASE, "the data is no longer that of the primary");
    if (!files_may_have_changed(view))
        return false;
    if (decide_ask_members(view, decision, ""))
        return true;
    const char *source = find_end_past_verified_wal(view).source;
    if (source == NULL)
        return false;
    /* After a successful check, that member may report a later position. */
    if (view->pg.down.wal_read && view->pg.down.wal_verified_to == LSN_NONE)
        return set_decision(decision, ACT_RELEASE, "%s shows WAL that this member may have lost",
                            source);
    return set_decision(
        decision, read_wal_to(WAL_VERIFY_CONFIRMED, decision),
        "checking that the local WAL reaches the position of %s before a restart in place", source);
}
