#include "sidecar/core/election/wal_end.h"

#include "sidecar/core/view/cluster_kind.h"

enum { OPEN_MS = 500 };    /* most standbys open within this time */
enum { FOLLOW_MS = 3000 }; /* and most have streamed from a new leader within this one */

/* After a start, a standby reports only the WAL that it has replayed. */
static bool held_replay_may_hide_wal(const struct view *view)
{
    return view->pg.state == PG_UP && !view_has_confirmed_wal(view) &&
           (view_replay_is_held_up(view) || view->lease.owns_key);
}

bool wal_end_is_wanted(const struct view *view)
{
    const struct peer *leader = view_peer(view, view->dcs.leader);
    if (!view->dcs.loaded || !view->pg.in_recovery)
        return false;
    if (view_other_leads(view))
        return view->pg.state == PG_STARTING &&
               (!view_leader_is_primary(view) || leader->member.stalled ||
                leader->member.timeline != view->pg.timeline.tli);
    bool needs_primary = cluster_kind(view)->leader_is_primary || view->policy.promoting;
    return needs_primary && (view->pg.state == PG_STARTING || held_replay_may_hide_wal(view));
}

/* A server that refuses the sidecar would still do so as the primary, so others get a head start. */
int64_t wal_end_delay_ms(const struct view *view)
{
    if (view_other_leads(view))
        return FOLLOW_MS;
    bool healthy = view->pg.state == PG_UP || view->pg.no_session == NO_SESSION_RECOVERING;
    return healthy ? OPEN_MS : view->policy.ttl_ms;
}

void wal_end_fill_view(const struct wal_end_facts *facts, struct view *view)
{
    struct pg_view *pg = &view->pg;
    if (facts->position == LSN_NONE)
        return;
    pg->timeline = facts->timeline;
    pg->position = facts->position;
    pg->standby.read_from_files = true;
    pg->standby.final_position = facts->final ? facts->position : LSN_NONE;
    if (pg->state == PG_UP || view_other_leads(view))
        return;
    pg->no_session = NO_SESSION_CLOSED;
    pg->in_backup = false;
    pg->standby.streaming = facts->streaming;
}

/* Only while the leader needs a successor. A standby that refuses the sidecar is none: the leader probably does so for the same reason, and still serves its clients. */
void wal_end_fill_member(const struct view *view, struct member *member)
{
    if (!(view->pg.no_session == NO_SESSION_RECOVERING || view_standby_is_closed(view)) ||
        !view->pg.standby.read_from_files ||
        (view_leader_is_primary(view) && !view_peer(view, view->dcs.leader)->member.stalled))
        return;
    member->timeline = view->pg.timeline.tli;
    member->xlog_location = member->receive_lsn = view->pg.position;
    member->has_receive_lsn = member->closed = true;
}
