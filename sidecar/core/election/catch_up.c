#include "sidecar/core/election/catch_up.h"

#include "base/text.h"
#include "sidecar/core/decision.h"
#include "sidecar/core/election/takeover.h"
#include "sidecar/core/rejoin/history.h"
#include "sidecar/core/view/cluster_kind.h"

/* More cannot be received and replayed in time, and a promotion waits for a stream that is faster
 * than its replay. */
enum { CATCH_UP_BYTES = 48 << 20 };

/* A WAL receiver connects only once replay has reached the end of the local WAL. */
static bool may_catch_up(const struct view *view)
{
    bool replays = view->pg.state == PG_UP && !view_replay_is_held_up(view);
    bool automatic = view_needs_promotion(view) && takeover_mandate(view) == MANDATE_AUTOMATIC &&
                     !takeover_is_requested(view);
    /* No standby is ahead of the last leader, and one on a later timeline is no source. */
    bool may_be_behind = history_is_latest(view) && !text_equal(view->dcs.holder.name, view->self);
    return replays && automatic && may_be_behind;
}

/* The last leader's WAL is only taken under the conditions of W1. */
static bool is_trusted(const struct view *view, const struct peer *peer)
{
    const struct member *member = &peer->member;
    bool standby =
        peer->has_key && member->state == MEMBER_RUNNING && member->role == MEMBER_ROLE_REPLICA;
    bool sound = !member->damaged && !member->unproven && !member->upgrade.superseded;
    bool led_last = text_equal(member->name, view->dcs.holder.name) ||
                    text_equal(member->name, view->dcs.sync.leader);
    return standby && sound && !led_last;
}

static bool has_answered_on_timeline(const struct view *view, const struct peer *peer)
{
    return peer->answered && peer->in_recovery && peer->timeline.tli == view->pg.timeline.tli;
}

/* A response has the results of the standby's last probe. The leader's crash ends its streams, so one
 * that still shows a stream, or another timeline, can be from before the last WAL arrived. */
static bool has_outdated_position(const struct view *view, const struct peer *peer)
{
    return view->dcs.holder.crashed && peer->answered &&
           (peer->streaming || !has_answered_on_timeline(view, peer));
}

/* A standby whose position is outdated is chosen too, as a later response can show more WAL. */
const struct peer *catch_up_source(const struct view *view)
{
    const struct peer *best = NULL;
    for (size_t i = 0; may_catch_up(view) && i < view->dcs.n_peers; i++) {
        const struct peer *peer = &view->dcs.peers[i];
        bool comparable = is_trusted(view, peer) && has_answered_on_timeline(view, peer);
        bool within_reach = peer->position <= view->pg.position + CATCH_UP_BYTES;
        if (comparable && within_reach && (best == NULL || peer->position > best->position))
            best = peer;
    }
    bool ahead =
        best != NULL && (best->position > view->pg.position || has_outdated_position(view, best));
    return ahead ? best : NULL;
}

/* A source that has begun to follow this member reports less, because it receives its last segment again. */
bool catch_up_is_done(const struct view *view, const char *source, lsn_t seen)
{
    const struct peer *peer = view_peer(view, source);
    bool has_more =
        peer != NULL && has_answered_on_timeline(view, peer) && peer->position > view->pg.position;
    return view->pg.position >= seen && !has_more;
}

/* Only the one synchronous standby does. Where there are rivals, their race needs later responses. */
bool catch_up_polls_ahead(const struct view *view)
{
    const struct names *standbys = &view->dcs.sync.standbys;
    bool only_successor = standbys->n == 1 && names_has(standbys, view->self);
    bool renewal_overdue =
        view->dcs.renewed_ttl_ms != 0 &&
        mono_diff(view->now, view->memory.catch_up.renewed_at) >= view->policy.ttl_ms / 2;
    if (!view_other_leads(view) || !only_successor || !renewal_overdue || !may_catch_up(view))
        return false;
    for (size_t i = 0; i < view->dcs.n_peers; i++)
        if (is_trusted(view, &view->dcs.peers[i]))
            return true;
    return false;
}

const struct peer *catch_up_awaited_peer(const struct view *view)
{
    struct mono since = view->memory.catch_up.vacant_since;
    if (!may_catch_up(view) || since.ms == 0 || mono_diff(view->now, since) >= CATCH_UP_ASK_MS)
        return NULL;
    for (size_t i = 0; i < view->dcs.n_peers; i++) {
        const struct peer *peer = &view->dcs.peers[i];
        if (is_trusted(view, peer) && (!peer->asked || has_outdated_position(view, peer)))
            return peer;
    }
    return NULL;
}

bool catch_up_decide_wait(const struct view *view, struct decision *decision)
{
    const struct peer *peer = catch_up_awaited_peer(view);
    if (peer == NULL)
        return false;
    decision->poll_peers = true;
    return set_decision(decision, ACT_WAIT, "no leader: asking %s whether it has more WAL",
                        peer->member.name);
}

void catch_up_update_memory(struct view *view)
{
    struct catch_up_memory *memory = &view->memory.catch_up;
    if (memory->renewal != view->dcs.renewed_mod_revision)
        memory->renewed_at = view->now;
    memory->renewal = view->dcs.renewed_mod_revision;
    bool vacant = view->dcs.reachable && !view->dcs.leader_exists && view->pg.state == PG_UP &&
                  lease_may_acquire(&view->dcs.holder, view->lease.id);
    mono_track_since(&memory->vacant_since, vacant, view->now);
}
