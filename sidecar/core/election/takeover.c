#include "sidecar/core/election/takeover.h"

#include "base/text.h"
#include "sidecar/core/operations/journal.h"
#include "sidecar/core/rejoin/history.h"

/* --- the request --- */

bool takeover_is_named(const struct view *view)
{
    return view->dcs.failover.exists && text_equal(view->dcs.failover.candidate, view->self);
}

bool takeover_is_requested(const struct view *view)
{
    return takeover_is_named(view) && view_failover_due(view);
}

static bool asks_for_failover(const struct view *view)
{
    return view->dcs.failover.leader[0] == '\0';
}

bool takeover_is_forced(const struct view *view)
{
    return takeover_is_requested(view) && asks_for_failover(view) &&
           view->dcs.failover.age_ms < view->policy.ttl_ms;
}

bool takeover_accepts_loss(const struct view *view)
{
    const struct promotion_memory *memory = &view->memory.promotion;
    if (!view->lease.owns_key)
        return takeover_is_forced(view) && view->dcs.failover.after_leader_loss;
    /* A standby leader clears the request while its promotion still waits for WAL. */
    bool stands =
        memory->cleared_for != 0 || (takeover_is_requested(view) && asks_for_failover(view));
    return stands && memory->loss_accepted;
}

bool takeover_is_outside_sync(const struct view *view)
{
    return sync_mode_is_active(&view->dcs.sync) && !sync_lists_member(&view->dcs.sync, view->self);
}

bool takeover_needs_consent(const struct view *view)
{
    return takeover_is_outside_sync(view) || !view_has_confirmed_wal(view);
}

bool takeover_has_lost_consent(const struct view *view)
{
    return view->memory.promotion.loss_accepted && !takeover_accepts_loss(view) &&
           takeover_needs_consent(view);
}

/* --- the phase and the mandate --- */

bool takeover_is_blocked(const struct view *view)
{
    bool overruled = takeover_is_requested(view) && asks_for_failover(view) &&
                     view->dcs.failover.after_leader_loss;
    return view->dcs.holder.fencing_suspended && !view->dcs.holder.released && !overruled;
}

enum takeover_phase takeover_phase(const struct view *view)
{
    if (view->lease.owns_key && view_needs_promotion(view))
        return TAKEOVER_PROMOTING;
    if (view->lease.owns_key)
        return view->policy.promoting ? TAKEOVER_DRAINING : TAKEOVER_LEADING;
    if (view->dcs.leader_exists)
        return TAKEOVER_FOLLOWING;
    return takeover_is_blocked(view) ? TAKEOVER_BLOCKED : TAKEOVER_VACANT;
}

enum mandate takeover_mandate(const struct view *view)
{
    if (!view->policy.pause)
        return MANDATE_AUTOMATIC;
    if (takeover_is_requested(view) || view->memory.pause.reclaims || view->lease.owns_key)
        return MANDATE_LEAD;
    return view_failover_due(view) ? MANDATE_VOTE : MANDATE_NONE;
}

bool takeover_is_done(const struct view *view)
{
    const struct peer *leader = view_peer(view, view->dcs.leader);
    if (view_leader_is_primary(view))
        return leader->member.role == MEMBER_ROLE_PRIMARY;
    return view_self_leads(view) && view->pg.state == PG_UP && !view->pg.in_recovery;
}

bool takeover_is_pending(const struct view *view)
{
    return view->lease.owns_key && !takeover_is_done(view) &&
           (view->policy.promoting || !view->policy.standby_cluster);
}

/* --- what the leader race has shown --- */

bool takeover_is_of_intact_primary(const struct view *view)
{
    return view->memory.promotion.last_primary && view->pg.position >= view->dcs.optime;
}

/* A new sidecar that finds a standby named as the leader in /sync cannot tell a former primary from
 * an interrupted promotion. The sidecar whose race preceded that promotion can. */
static bool may_have_been_primary(const struct view *view)
{
    const struct promotion_memory *memory = &view->memory.promotion;
    bool raced_with_all_commits = memory->raced_at.ms != 0 && !memory->outside_sync;
    return memory->last_primary ||
           (text_equal(view->dcs.sync.leader, view->self) && !raced_with_all_commits);
}

/* Does /sync guarantee that this member has every acknowledged commit (S1)? It does not if a manual
 * failover promotes a member that lacks the confirmed position (S7), or one that wrote its own name
 * there in an interrupted promotion (S4). Nor does it for a last primary that has lost WAL. */
static bool sync_guarantees_commits(const struct view *view)
{
    const struct sync_state *sync = &view->dcs.sync;
    bool intact = takeover_is_of_intact_primary(view);
    bool overrules = takeover_is_named(view) && asks_for_failover(view);
    bool self_appointed = text_equal(sync->leader, view->self) && !intact;
    bool has_lost_wal = may_have_been_primary(view) && view->pg.position < view->dcs.optime;
    return sync_mode_is_active(sync) && sync_lists_member(sync, view->self) && !has_lost_wal &&
           (!overrules || (view_has_confirmed_wal(view) && !self_appointed));
}

/* It is in four cases: as a standby leader it has waited for all WAL, /sync named it (S1, S7), it is
 * the intact last primary, or the leader handed over to it in a switchover. A request that the leader
 * never carried out proves nothing. */
bool takeover_has_all_commits(const struct view *view)
{
    const struct promotion_memory *memory = &view->memory.promotion;
    if (memory->cleared_for != 0)
        return memory->complete;
    /* The memory lags by a cycle, in which a new request could already acquire the key. */
    bool races = !view->dcs.leader_exists && !view->lease.owns_key;
    if (sync_mode_is_active(&view->dcs.sync))
        return !memory->outside_sync && (!races || sync_guarantees_commits(view));
    bool handed_over = takeover_is_named(view) && !asks_for_failover(view) &&
                       !view->dcs.failover.scheduled && !memory->no_handover;
    return handed_over || takeover_is_of_intact_primary(view);
}

void takeover_update_memory(struct view *view)
{
    struct promotion_memory *memory = &view->memory.promotion;
    const struct lease_holder *holder = &view->dcs.holder;
    memory->loss_accepted &= !view->lease.owns_key || takeover_is_pending(view);
    if (view->policy.promoting && mono_diff(view->now, memory->raced_at) >= CONSENT_MS)
        memory->loss_accepted = false;
    memory->last_primary = text_equal(holder->name, view->self) && !view_other_leads(view) &&
                           (memory->last_primary || view_is_primary(view) ||
                            (view->pg.down.was_primary && history_is_latest(view)));
    if (view->dcs.leader_exists || view->lease.owns_key)
        return;
    memory->outside_sync = !sync_guarantees_commits(view);
    memory->loss_accepted = takeover_accepts_loss(view);
    memory->raced_at = view->now;
    memory->no_handover =
        !holder->released || holder->mod_revision != view->dcs.failover.mod_revision;
}
