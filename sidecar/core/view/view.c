#include "sidecar/core/view/view.h"

#include <string.h>

#include "base/text.h"
#include "sidecar/core/view/cluster_kind.h"

enum { JUST_PROMOTED_MS = 500 };

void memory_forget_leader(struct memory *memory)
{
    memory->n_backoffs = memory->n_failed = 0;
    /* Keep a known replay stall, but time a new one from now. */
    memory->replay.since = (struct mono){ 0 };
}

bool view_holds_lease(const struct view *view)
{
    return lease_is_held(&view->lease, view->now);
}

bool view_is_in_term(const struct view *view)
{
    return view->lease.owns_key || view->lease.keyless;
}

bool view_may_reacquire_key(const struct view *view)
{
    const struct lease_holder *holder = &view->dcs.holder;
    if (!view_is_primary(view) || view->dcs.leader_exists || !view_holds_lease(view) ||
        !holder->exists || holder->released)
        return false;
    if (!view->guard.fencing_suspended)
        return mono_before(view->now, view->lease.failsafe_until);
    return holder->fencing_suspended && (holder->lease_id == view->guard.lease_id ||
                                         (view->lease.acquire_attempt_id != 0 &&
                                          holder->lease_id == view->lease.acquire_attempt_id));
}

/* Never true while fencing is suspended: that lasts until the last process exits, and the leader
 * key must not be released before then (L8). */
bool view_cannot_commit(const struct view *view)
{
    return view->guard.tree_alive && !view->guard.fencing_suspended &&
           (view->guard.exiting || view->pg.primary.shutdown_at != LSN_NONE);
}

bool view_has_unmanaged_server(const struct view *view)
{
    return view->pg.down.unmanaged == FACT_TRUE;
}

bool view_is_halted(const struct view *view)
{
    return view->guard.halted && !view_cannot_commit(view);
}

bool view_is_primary(const struct view *view)
{
    return view->guard.tree_alive && view->pg.state != PG_DOWN && !view->pg.in_recovery &&
           !view_cannot_commit(view);
}

bool view_standby_is_closed(const struct view *view)
{
    return view->pg.state == PG_STARTING && view->pg.no_session == NO_SESSION_CLOSED;
}

bool view_standby_is_running(const struct view *view)
{
    return (view->pg.state == PG_UP && view->pg.in_recovery) || view_standby_is_closed(view);
}

bool view_needs_promotion(const struct view *view)
{
    return view->pg.in_recovery && cluster_kind(view)->leader_is_primary;
}

bool view_failover_due(const struct view *view)
{
    const struct failover_request *request = &view->dcs.failover;
    return request->exists && request->due &&
           !(request->scheduled_at_ms != 0 && view->policy.pause);
}

bool view_self_leads(const struct view *view)
{
    return view->lease.owns_key && view->dcs.leader_exists &&
           view->dcs.leader_create_revision == view->lease.create_revision;
}

bool view_other_leads(const struct view *view)
{
    return view->dcs.leader_exists && strcmp(view->dcs.leader, view->self) != 0;
}

const struct peer *view_peer(const struct view *view, const char *name)
{
    for (size_t i = 0; i < view->dcs.n_peers; i++)
        if (strcmp(view->dcs.peers[i].member.name, name) == 0)
            return &view->dcs.peers[i];
    return NULL;
}

const char *view_clone_source(const struct view *view)
{
    const struct peer *leader = view_peer(view, view->dcs.leader), *best = NULL;
    if (view->requests.reinit && view->requests.from_leader)
        return view->dcs.leader;
    for (size_t i = 0; leader != NULL && i < view->dcs.n_peers; i++) {
        const struct peer *peer = &view->dcs.peers[i];
        const struct member *member = &peer->member;
        bool serves = peer->has_key && member->tags.clonefrom && member->streaming &&
                      !member->damaged && member->state == MEMBER_RUNNING &&
                      member->role == MEMBER_ROLE_REPLICA &&
                      member->timeline == leader->member.timeline;
        if (serves && strcmp(member->name, view->tags.replicatefrom) == 0)
            return member->name;
        if (serves && (best == NULL || member->receive_lsn > best->member.receive_lsn))
            best = peer;
    }
    return best != NULL ? best->member.name : view->dcs.leader;
}

const struct walsender *view_walsender(const struct view *view, const char *name)
{
    for (size_t i = 0; i < view->pg.n_walsenders; i++)
        if (strcmp(view->pg.walsenders[i].name, name) == 0)
            return &view->pg.walsenders[i];
    return NULL;
}

/* A checkpoint record begins at a stopped server's position, and must lie before the fork. */
lsn_t view_position_to_contain(const struct view *view)
{
    const struct pg_view *pg = &view->pg;
    return pg->position +
           (pg->state == PG_DOWN && (pg->down.was_primary || pg->down.at_checkpoint));
}

bool view_distrusts_dcs(const struct view *view)
{
    const struct dcs_view *dcs = &view->dcs;
    return dcs->loaded && !dcs->same_cluster && !dcs->recording && !view->accept_restored;
}

/*
 * If no leader has updated the confirmed position for LIMIT_TIMELINES promotions, it is older than
 * the history entries that are kept. It then counts as contained if the local history has the last
 * entry of /history.
 */
static bool confirmed_predates_kept_history(const struct view *view)
{
    const struct timeline *own = &view->pg.timeline;
    const struct dcs_view *dcs = &view->dcs;
    if (own->n < LIMIT_TIMELINES || dcs->confirmed.tli == 0 ||
        dcs->confirmed.tli > own->entries[0].tli || dcs->confirmed_lsn > own->entries[0].switch_at)
        return false;
    for (uint32_t i = 0; i < own->n; i++)
        if (own->entries[i].tli == dcs->history_end.tli &&
            own->entries[i].switch_at == dcs->history_end.switch_at)
            return true;
    return false;
}

static bool history_contains_confirmed(const struct view *view)
{
    return timeline_contains(&view->pg.timeline, &view->dcs.confirmed, view->dcs.confirmed_lsn) ||
           confirmed_predates_kept_history(view);
}

/* A member whose history lacks the confirmed position must not become primary (S7). */
bool view_has_confirmed_wal(const struct view *view)
{
    const struct pg_view *pg = &view->pg;
    if (!view->dcs.confirmed_exists)
        return true;
    lsn_t end = pg->state == PG_DOWN && pg->down.wal_verified_to > pg->position
                    ? pg->down.wal_verified_to
                    : pg->position;
    return end >= view->dcs.confirmed_lsn && history_contains_confirmed(view);
}

bool view_is_told_to_stop(const struct view *view)
{
    return view->guard.stop_requested || view->policy.stopped;
}

bool view_wal_was_reset_beside_peer(const struct view *view)
{
    return view->pg.down.wal_reset && view->dcs.n_peers > 0 && view->dcs.optime != LSN_NONE;
}

bool view_may_have_confirmed_wal(const struct view *view)
{
    const struct pg_view *pg = &view->pg;
    return !view_has_confirmed_wal(view) && pg->state == PG_DOWN && pg->down.was_primary &&
           !pg->down.wal_read && history_contains_confirmed(view);
}

bool view_leader_is_primary(const struct view *view)
{
    const struct peer *leader = view_peer(view, view->dcs.leader);
    return view_other_leads(view) && leader != NULL && leader->has_key &&
           member_role_leads(leader->member.role) && leader->member.state == MEMBER_RUNNING;
}

/* A holder record older than the leader key shows that Patroni created the key, because pgvigil
 * writes both in one transaction (L7). */
bool view_has_stale_leader_records(const struct view *view)
{
    const struct dcs_view *dcs = &view->dcs;
    return dcs->holder.exists && dcs->holder.mod_revision < dcs->leader_create_revision &&
           view_leader_is_primary(view);
}

bool view_pre_promote_failed(const struct view *view)
{
    struct mono failed_at = view->memory.pre_promote_failed_at;
    return failed_at.ms != 0 && mono_diff(view->now, failed_at) < view->policy.ttl_ms;
}

int64_t view_just_promoted_left_ms(const struct view *view)
{
    int64_t left_ms = JUST_PROMOTED_MS - mono_diff(view->now, view->memory.promoted_at);
    bool promoted =
        view->pg.state == PG_UP && !view->pg.in_recovery && !view->pg.primary.checkpointed;
    return promoted && left_ms > 0 ? left_ms : 0;
}

bool view_just_promoted(const struct view *view)
{
    return view_just_promoted_left_ms(view) > 0;
}

bool view_peer_is_running(const struct peer *peer)
{
    const struct member *member = &peer->member;
    return member->state == MEMBER_RUNNING || (member->state == MEMBER_STARTING && member->closed);
}

static lsn_t received_in_history(const struct view *view, const struct peer *peer)
{
    return view_position_in_history(view, peer->member.timeline, peer->member.receive_lsn);
}

bool view_peer_can_take_over(const struct view *view, const struct peer *peer)
{
    const struct member *member = &peer->member;
    if (!peer->has_key || !view_peer_is_running(peer) || member->role != MEMBER_ROLE_REPLICA)
        return false;
    if (member->tags.nofailover || member->tags.nostream || member->pause)
        return false;
    if (sync_mode_is_active(&view->dcs.sync))
        return names_has(&view->dcs.sync.standbys, member->name);
    /*
     * A handover must lose no commits. Streaming is not required while the primary is starting,
     * because it is impossible then. An unobserved primary may be far past its published position.
     */
    bool starting = view->pg.state == PG_STARTING && !view->pg.unobserved;
    if (view_is_primary(view) && !starting && !member->streaming)
        return false;
    return view->dcs.optime == LSN_NONE ||
           received_in_history(view, peer) + (lsn_t)view->policy.max_lag_on_failover >=
               view->dcs.optime;
}

static int successor_priority(const struct peer *peer)
{
    return peer->member.streaming ? peer->member.tags.failover_priority : 1;
}

/* Is this quorum standby far behind? If it took over, writes would stop until it had caught up. */
static bool is_lagging_voter(const struct view *view, const struct peer *peer)
{
    const struct walsender *sender = view_walsender(view, peer->member.name);
    return view->dcs.sync.quorum > 0 &&
           (sender == NULL ||
            sender->flush + (lsn_t)view->policy.max_lag_on_failover < view->pg.position);
}

/* Ranks successors by lag, direct streaming, logical slots, log, priority, replay time and received
 * LSN. Replay counts only if either has every commit. Slots count
 * only while this server can still send its WAL to either. A cascading standby
 * receives the last WAL of a handover later than its upstream does. */
static bool is_better_successor(const struct view *view, const struct peer *a, const struct peer *b)
{
    bool a_cascades = view_peer(view, a->member.tags.replicatefrom) != NULL;
    bool b_cascades = view_peer(view, b->member.tags.replicatefrom) != NULL;
    if (is_lagging_voter(view, a) != is_lagging_voter(view, b))
        return is_lagging_voter(view, b);
    if (a_cascades != b_cascades)
        return b_cascades;
    bool a_lacks_slot = a->member.lacks_slot[0] != '\0',
         b_lacks_slot = b->member.lacks_slot[0] != '\0';
    if (a_lacks_slot != b_lacks_slot && view->pg.state == PG_UP)
        return b_lacks_slot;
    if (a->member.log_blocked != b->member.log_blocked)
        return b->member.log_blocked;
    if (successor_priority(a) != successor_priority(b))
        return successor_priority(a) > successor_priority(b);
    bool sooner = replay_ends_sooner(&a->member, &b->member);
    if (sync_mode_is_active(&view->dcs.sync) && view->dcs.sync.quorum == 0 &&
        sooner != replay_ends_sooner(&b->member, &a->member))
        return sooner;
    return received_in_history(view, a) > received_in_history(view, b);
}

const struct peer *view_ready_successor(const struct view *view)
{
    const struct peer *best = NULL;
    for (size_t i = 0; i < view->dcs.n_peers; i++) {
        const struct peer *peer = &view->dcs.peers[i];
        if (!view_peer_can_take_over(view, peer))
            continue;
        if (best == NULL || is_better_successor(view, peer, best))
            best = peer;
    }
    return best;
}

/* Data with standby.signal starts as a standby even if it last ran as primary, because its last WAL
 * segment may be in the archive already. */
bool view_restarts_as_standby(const struct view *view)
{
    return (!view->pg.down.was_primary && !view->pg.down.restoring) || view->pg.in_recovery;
}

void copy_member_name(char to[LIMIT_NAME], const char *from)
{
    (void)text_copy(to, LIMIT_NAME, from);
}

bool view_replay_is_held_up(const struct view *view)
{
    enum replay_wait wait = view->pg.standby.replay_wait;
    return wait == REPLAY_DELAYED || wait == REPLAY_PAUSED || wait == REPLAY_BLOCKED;
}

lsn_t view_position_in_history(const struct view *view, uint32_t tli, lsn_t position)
{
    const struct dcs_view *dcs = &view->dcs;
    if (tli == 0 || tli > dcs->history_end.tli)
        return position;
    lsn_t fork = timeline_span_of(&dcs->history, tli).end;
    if (fork == LSN_NONE)
        fork = dcs->history_end.switch_at;
    return fork < position ? fork : position;
}

lsn_t view_own_position_in_history(const struct view *view)
{
    return view_position_in_history(view, view->pg.timeline.tli, view->pg.position);
}
