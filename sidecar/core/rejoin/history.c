#include "sidecar/core/rejoin/history.h"

#include "base/text.h"
#include "sidecar/core/view/cluster_kind.h"

enum { WAL_PAGE_MIN = 1024 }; /* the WAL page size is a multiple of this */

/* The leader publishes it in pgvigil/confirmed (S7). */
const struct timeline *history_of_leader(const struct view *view)
{
    static const struct timeline first = { .tli = 1 };
    const struct peer *leader = view_peer(view, view->dcs.leader);
    if (leader == NULL || leader->member.timeline == 0)
        return NULL;
    if (leader->member.timeline == 1)
        return &first;
    if (view->dcs.confirmed_exists && view->dcs.confirmed.tli == leader->member.timeline)
        return &view->dcs.confirmed;
    if (leader->timeline.tli == leader->member.timeline && leader->timeline.n > 0)
        return &leader->timeline;
    return NULL;
}

/* Is the standby leader merely behind this member? It may not have reached a timeline switch that
 * this member has already received from the previous standby leader. */
static bool standby_leader_is_behind(const struct view *view, const struct timeline *timeline)
{
    const struct member *leader = &view_peer(view, view->dcs.leader)->member;
    return leader->role == MEMBER_ROLE_STANDBY_LEADER &&
           timeline_contains(&view->pg.timeline, timeline, leader->xlog_location);
}

uint32_t history_own_latest_timeline(const struct pg_view *pg)
{
    return pg->later_wal > pg->timeline.tli ? pg->later_wal : pg->timeline.tli;
}

uint32_t history_latest_timeline(const struct dcs_view *dcs)
{
    uint32_t next = dcs->history_end.tli + 1;
    return dcs->timeline > next ? dcs->timeline : next;
}

bool history_is_latest(const struct view *view)
{
    uint32_t own = view->pg.timeline.tli, latest = history_latest_timeline(&view->dcs);
    return own > latest || (own == latest && !history_key_is_outdated(view));
}

bool history_key_is_outdated(const struct view *view)
{
    const struct timeline *own = &view->pg.timeline;
    if (own->n == 0) /* timeline 1, possibly after a rewind: /history must be empty */
        return view->dcs.history_end.tli != 0;
    const struct timeline_entry *last = &own->entries[own->n - 1],
                                *published = &view->dcs.history_end;
    return last->tli != published->tli || last->switch_at != published->switch_at;
}

lsn_t history_fork_lsn(const struct view *view)
{
    const struct timeline *leader = history_of_leader(view);
    return leader != NULL ? timeline_divergence(leader, &view->pg.timeline) : LSN_NONE;
}

uint32_t history_last_common_timeline(const struct view *view)
{
    const struct timeline *leader = history_of_leader(view), *own = &view->pg.timeline;
    if (leader == NULL || !timeline_was_skipped(leader, own->tli))
        return 0;
    uint32_t n = own->n;
    while (n > 0 && timeline_was_skipped(leader, own->entries[n - 1].tli))
        n--;
    return n > 0 ? own->entries[n - 1].tli : 0;
}

bool received_ends_record(const struct pg_view *pg)
{
    return pg->position % WAL_PAGE_MIN != 0;
}

/* Judges a member whose WAL position is past the point where the leader's timeline forked. That is
 * harmless if only a partial record lies there, because such a record is never replayed. A
 * standby whose replay is under way will show which it is. */
static enum history_verdict verdict_past_fork(const struct view *view,
                                              const struct timeline *leader)
{
    const struct pg_view *pg = &view->pg;
    if (pg->state != PG_UP || pg->standby.replayed == LSN_NONE ||
        !timeline_contains(leader, &pg->timeline, pg->standby.replayed))
        return HISTORY_DIVERGED;
    if (pg->standby.wal_exhausted || !(received_ends_record(pg) || view_replay_is_held_up(view)))
        return HISTORY_SAME;
    return HISTORY_NEEDS_SEARCH;
}

static enum history_verdict compare_with_leader(const struct view *view)
{
    const struct timeline *leader = history_of_leader(view);
    const struct pg_view *pg = &view->pg;
    if (leader == NULL || pg->timeline.tli == 0 || !timeline_comparable(leader, &pg->timeline))
        return HISTORY_UNKNOWN;
    if (timeline_equal(leader, &pg->timeline) || standby_leader_is_behind(view, leader))
        return HISTORY_SAME;
    if (!timeline_contains(leader, &pg->timeline, view_position_to_contain(view)))
        return verdict_past_fork(view, leader);
    return pg->state == PG_DOWN && pg->held ? HISTORY_UNKNOWN : HISTORY_SAME;
}

enum history_verdict history_compare_with_leader(const struct view *view)
{
    if (view->pg.down.rewinding)
        return HISTORY_DIVERGED;
    enum history_verdict verdict = compare_with_leader(view);
    bool checked = view->memory.rewind_checked && !view->pg.held;
    return verdict == HISTORY_UNKNOWN && checked ? HISTORY_SAME : verdict;
}

/* The confirmed position can show that /history is out of date. After S4, no other member may lead. */
bool history_is_past_fork(const struct view *view)
{
    const struct pg_view *pg = &view->pg;
    const struct dcs_view *dcs = &view->dcs;
    lsn_t fork = view_position_in_history(view, pg->timeline.tli, UINT64_MAX);
    if (!view_standby_is_running(view) || !cluster_kind(view)->leader_is_primary ||
        pg->timeline.tli > dcs->history_end.tli || text_equal(dcs->sync.leader, view->self) ||
        (dcs->confirmed_exists && dcs->confirmed.tli == pg->timeline.tli &&
         dcs->confirmed_lsn > fork))
        return false;
    return pg->standby.replayed > fork || (pg->position > fork && received_ends_record(pg)) ||
           (pg->held && view->memory.record_past_fork);
}
