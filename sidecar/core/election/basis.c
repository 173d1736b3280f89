#include "sidecar/core/election/basis.h"

#include "base/text.h"
#include "sidecar/core/election/takeover.h"
#include "sidecar/core/election/vote.h"
#include "sidecar/core/health/replay_stall.h"
#include "sidecar/core/health/stall.h"
#include "sidecar/core/rejoin/history.h"
#include "sidecar/core/view/cluster_kind.h"

static bool is_self(const struct view *view, const char *name)
{
    return text_equal(name, view->self);
}

/* --- the last primary --- */

/* /status lags behind a promotion, and pgvigil/reserved does not. But a promotion that reserves
 * nothing, like Patroni's, leaves an earlier reservation there. */
static bool other_has_reserved(const struct view *view)
{
    return view->dcs.reserved_timeline != 0 && !is_self(view, view->dcs.reserved_by) &&
           view->dcs.reserved_timeline >= view->pg.timeline.tli;
}

/* The basis of this member's own promotion, from its S4 until a leader writes /status. */
static enum race_basis own_reserved_basis(const struct view *view)
{
    return is_self(view, view->dcs.reserved_by) ? view->dcs.reserved_basis : BASIS_UNKNOWN;
}

/* If /status names nobody, the other keys also name a standby whose promotion was interrupted, unless
 * that has left its basis there. */
static bool other_keys_name_self(const struct view *view)
{
    const struct dcs_view *dcs = &view->dcs;
    if (sync_mode_is_active(&dcs->sync))
        return is_self(view, dcs->sync.leader) && own_reserved_basis(view) == BASIS_UNKNOWN;
    return is_self(view, dcs->holder.name) && dcs->holder.race.basis == BASIS_UNKNOWN;
}

bool basis_may_be_last_primary(const struct view *view)
{
    const struct dcs_view *dcs = &view->dcs;
    bool on_reserved =
        dcs->reserved_timeline != 0 && view->pg.timeline.tli == dcs->reserved_timeline;
    /* That promotion has happened, whether or not its primary has written /status. */
    if (on_reserved && dcs->own_status != FACT_UNKNOWN && dcs->reserved_basis != BASIS_UNKNOWN)
        return is_self(view, dcs->reserved_by);
    if (dcs->own_status != FACT_UNKNOWN)
        return dcs->own_status == FACT_TRUE;
    return (on_reserved && is_self(view, dcs->reserved_by)) || other_keys_name_self(view);
}

bool basis_is_last_copy(const struct view *view)
{
    return basis_may_be_last_primary(view) && !other_has_reserved(view);
}

bool basis_is_intact_primary(const struct view *view)
{
    return view->dcs.own_status == FACT_TRUE && !other_has_reserved(view) &&
           own_reserved_basis(view) != BASIS_ARCHIVE && history_is_latest(view) &&
           view->pg.position >= view->dcs.optime;
}

static bool has_lost_published_wal(const struct view *view)
{
    return basis_may_be_last_primary(view) && view->pg.position < view->dcs.optime;
}

/* --- the basis --- */

static bool failover_names_self(const struct view *view)
{
    return takeover_is_named(view) && view->dcs.failover.leader[0] == '\0';
}

/* Does /sync guarantee that this member has every acknowledged commit (S1)? It does not if a failover
 * passes over the confirmed position (S7) or the votes (S9). A member that it names as the leader may
 * have written that itself, in an interrupted promotion (S4). */
static bool sync_guarantees_commits(const struct view *view)
{
    const struct sync_state *sync = &view->dcs.sync;
    bool overrules = failover_names_self(view);
    if (!sync_lists_member(sync, view->self) || (overrules && !view_has_confirmed_wal(view)) ||
        (vote_count_missing(view) > 0 && vote_failover_may_skip(view)))
        return false;
    if (!is_self(view, sync->leader))
        return true;
    if (own_reserved_basis(view) != BASIS_UNKNOWN)
        return own_reserved_basis(view) != BASIS_ARCHIVE;
    return basis_is_intact_primary(view) || (!overrules && view->pg.position >= view->dcs.optime);
}

/* A request that the leader never carried out proves nothing. Nor does a clean shutdown after the
 * stream had broken. */
static bool was_handed_over(const struct view *view)
{
    const struct dcs_view *dcs = &view->dcs;
    bool named =
        takeover_is_named(view) && !failover_names_self(view) && dcs->failover.scheduled_at_ms == 0;
    bool released = dcs->holder.released && dcs->holder.mod_revision == dcs->failover.mod_revision;
    return ((named && released) || own_reserved_basis(view) == BASIS_HANDOVER) &&
           view_own_position_in_history(view) >= dcs->optime;
}

static enum race_basis basis_from_keys(const struct view *view)
{
    if (has_lost_published_wal(view))
        return BASIS_ARCHIVE;
    if (sync_mode_is_active(&view->dcs.sync) && !sync_guarantees_commits(view))
        return BASIS_ARCHIVE;
    if (basis_is_intact_primary(view))
        return BASIS_LAST_PRIMARY;
    if (sync_mode_is_active(&view->dcs.sync))
        return BASIS_SYNC;
    return was_handed_over(view) ? BASIS_HANDOVER : BASIS_ARCHIVE;
}

/* The race is history once its winner has written /status. */
static bool race_is_current(const struct view *view)
{
    return view->dcs.status_revision < view->dcs.leader_create_revision;
}

struct race basis_of_race(const struct view *view)
{
    if (!view->pg.in_recovery)
        return (struct race){ BASIS_UNKNOWN };
    bool promotes = cluster_kind(view)->leader_is_primary || view->policy.promoting;
    if (!promotes || !takeover_is_requested(view))
        return (struct race){ basis_of_promotion(view) };
    return (struct race){ basis_of_promotion(view), view->dcs.failover.mod_revision,
                          takeover_accepts_loss(view) };
}

struct race basis_after_release(const struct view *view)
{
    bool has_led = view->dcs.status_revision > view->lease.create_revision;
    return (struct race){ has_led ? BASIS_UNKNOWN : view->dcs.holder.race.basis };
}

/* S4 rewrites /sync, so the keys no longer show the basis of the member that holds the key. */
enum race_basis basis_of_promotion(const struct view *view)
{
    if (!view_self_leads(view))
        return basis_from_keys(view);
    enum race_basis stored = view->dcs.holder.race.basis;
    if (takeover_race_is_stored(view) && race_is_current(view) && stored != BASIS_UNKNOWN)
        return view_standby_is_running(view) && has_lost_published_wal(view) ? BASIS_ARCHIVE
                                                                             : stored;
    return basis_is_intact_primary(view) ? BASIS_LAST_PRIMARY : BASIS_ARCHIVE;
}

/* A standby leader has its own wait for WAL (core/remote/promotion.h). */
bool basis_has_all_commits(const struct view *view)
{
    const struct promotion_memory *memory = &view->memory.promotion;
    return memory->cleared_for != 0 ? memory->complete : basis_of_promotion(view) != BASIS_ARCHIVE;
}

/* --- whether it still holds --- */

/* A request can overrule V4, so the last primary's promotion rests on it too. */
bool basis_rests_on_request(const struct view *view)
{
    const struct race *race = &view->dcs.holder.race;
    bool vouched = race->basis == BASIS_SYNC || race->basis == BASIS_HANDOVER;
    bool was_standby_leader =
        !cluster_kind(view)->leader_is_primary || view->memory.promotion.cleared_for != 0;
    return takeover_race_is_stored(view) && race_is_current(view) && !was_standby_leader &&
           race->request != 0 && (!vouched || replay_blocks_promotion(view));
}

bool basis_request_is_withdrawn(const struct view *view)
{
    return basis_rests_on_request(view) && !takeover_request_stands(view);
}

bool basis_is_overruled(const struct view *view)
{
    const struct failover_request *request = &view->dcs.failover;
    bool names_other = view_failover_due(view) && request->leader[0] == '\0' &&
                       view_peer(view, request->candidate) != NULL;
    return view_self_leads(view) && view_needs_promotion(view) && names_other &&
           request->mod_revision > view->dcs.leader_create_revision &&
           own_reserved_basis(view) == BASIS_UNKNOWN && !basis_has_all_commits(view);
}

void basis_update_memory(struct view *view)
{
    struct mono promoted_at = view->memory.promoted_at;
    bool just_promoted =
        promoted_at.ms != 0 && mono_diff(view->now, promoted_at) < view->policy.ttl_ms;
    bool crashed = !view->guard.tree_alive &&
                   (view->pg.start_failures > 0 || view->pg.in_recovery || just_promoted);
    if (view->lease.owns_key && (crashed || stall_leader_is_stalled(view)))
        view->memory.failed_to_lead_at = view->now;
}

/* A stalled server still counts as a primary, so the failure can precede the outage. */
bool basis_has_failed_to_lead(const struct view *view)
{
    struct mono failed_at = view->memory.failed_to_lead_at;
    return own_reserved_basis(view) != BASIS_UNKNOWN ||
           (failed_at.ms != 0 &&
            mono_diff(view->memory.no_primary_since, failed_at) < view->policy.ttl_ms);
}

bool basis_of_other_is_open(const struct view *view)
{
    const struct dcs_view *dcs = &view->dcs;
    bool reserved =
        text_equal(dcs->reserved_by, dcs->holder.name) && dcs->reserved_basis != BASIS_UNKNOWN;
    /* A release keeps the basis, so that the former candidate goes on yielding in the next race. */
    bool never_led = dcs->leader_exists ? race_is_current(view) && dcs->holder.mod_revision >=
                                                                       dcs->leader_create_revision
                                        : dcs->holder.released;
    return dcs->holder.race.basis == BASIS_ARCHIVE && !is_self(view, dcs->holder.name) &&
           never_led && !reserved && cluster_kind(view)->leader_is_primary;
}

/* The archive or a stream can have given this member WAL that the other one has lost. */
static bool has_more_than(const struct view *view, const struct member *member)
{
    const struct pg_view *pg = &view->pg;
    lsn_t own = lsn_ends_record(pg->position) ? pg->position : pg->standby.replayed;
    lsn_t other =
        member->receive_lsn > member->xlog_location ? member->receive_lsn : member->xlog_location;
    bool later = pg->timeline.tli > member->timeline &&
                 pg->timeline.tli > history_latest_timeline(&view->dcs);
    return later || view_position_in_history(view, pg->timeline.tli, own) > other;
}

static bool makes_offer(const struct peer *peer)
{
    return peer->has_key && peer->member.complete;
}

bool basis_polls_offer(const struct view *view)
{
    bool offered = false;
    for (size_t i = 0; i < view->dcs.n_peers; i++)
        offered |= makes_offer(&view->dcs.peers[i]);
    return offered && view_needs_promotion(view) && !view_other_leads(view);
}

const struct peer *basis_yields_to(const struct view *view)
{
    if (!view_needs_promotion(view) || view->policy.pause || view_other_leads(view) ||
        own_reserved_basis(view) != BASIS_UNKNOWN)
        return NULL;
    for (size_t i = 0; i < view->dcs.n_peers; i++) {
        const struct peer *peer = &view->dcs.peers[i];
        bool silent = peer->asked && !peer->answered; /* its key outlives it */
        if (makes_offer(peer) && !silent && !has_more_than(view, &peer->member))
            return basis_has_all_commits(view) ? NULL : peer;
    }
    return NULL;
}
