#include "sidecar/core/election/takeover.h"

#include "base/text.h"
#include "sidecar/core/operations/journal.h"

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

/* A repeated failover to this member confirms the first one. */
bool takeover_race_is_stored(const struct view *view)
{
    const struct dcs_view *dcs = &view->dcs;
    return view_self_leads(view) && text_equal(dcs->holder.name, view->self) &&
           dcs->holder.mod_revision >= dcs->leader_create_revision;
}

bool takeover_request_stands(const struct view *view)
{
    int64_t raced_with = view->dcs.holder.race.request, revision = view->dcs.failover.mod_revision;
    return takeover_race_is_stored(view) && raced_with != 0 && takeover_is_named(view) &&
           (revision == raced_with || (revision > raced_with && asks_for_failover(view)));
}

bool takeover_accepts_loss(const struct view *view)
{
    if (!view_self_leads(view))
        return takeover_is_forced(view) && view->dcs.failover.after_leader_loss;
    /* A standby leader's wait for WAL can take hours (O1). */
    bool expired = view->policy.promoting && view->dcs.failover.age_ms >= CONSENT_MS;
    return view->dcs.holder.race.accepts_loss && takeover_request_stands(view) &&
           takeover_is_pending(view) && !expired;
}

bool takeover_is_outside_sync(const struct view *view)
{
    return sync_mode_is_active(&view->dcs.sync) && !sync_lists_member(&view->dcs.sync, view->self);
}

bool takeover_needs_consent(const struct view *view)
{
    return takeover_is_outside_sync(view) || !view_has_confirmed_wal(view);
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
