#include "sidecar/core/rejoin/history.h"

#include "base/text.h"
#include "sidecar/core/remote/remote.h"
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

/* The leader's stream shows nothing: a refused attempt also counts as streaming for a moment, and a
 * standby of the remote may have the same discarded timeline. */
bool history_of_leader_is_confirmed(const struct view *view)
{
    const struct timeline *remote = &view->remote.timeline, *leader = history_of_leader(view);
    bool answered = view->policy.remote_streams && view->remote.system_id == view->pg.system_id;
    return answered && leader != NULL && remote->tli == leader->tli &&
           !history_reuses_number(remote, leader);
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
    size_t n = own->n;
    while (n > 0 && timeline_was_skipped(leader, own->entries[n - 1].tli))
        n--;
    return n > 0 ? own->entries[n - 1].tli : 0;
}

bool lsn_ends_record(lsn_t position)
{
    return position % WAL_PAGE_MIN != 0;
}

/* ---- the judge ---- */

enum history_source history_followed(const struct view *view)
{
    if (!remote_is_wal_source(view))
        return HISTORY_OF_LEADER;
    return view->policy.remote_streams ? HISTORY_OF_REMOTE : HISTORY_OF_ARCHIVE;
}

/* With an archive, a diverged member starts without a hold (archive_start.h), and may never open. */
static bool may_never_open(const struct view *view)
{
    return view->policy.remote_archive && remote_start_is_slow(view) && !view->pg.in_backup;
}

/* A slow start with a number that is used twice is only reported, so that its rows can be saved. */
static const struct timeline *history_of_remote(const struct view *view)
{
    bool stuck = cannot_follow_remote(view) ||
                 (may_never_open(view) && !remote_reuses_timeline_number(view));
    bool known = stuck && view->remote.system_id == view->pg.system_id;
    return known ? &view->remote.timeline : NULL;
}

static const struct timeline *history_of_archive(const struct view *view)
{
    bool reads = view->policy.remote_archive && view_standby_is_running(view);
    return reads || may_never_open(view) ? &view->archive.timeline : NULL;
}

/* Judges a member whose WAL position is past the point where the source's timeline forked. That is
 * harmless if only a partial record lies there, because such a record is never replayed. A
 * standby whose replay is under way will show which it is. */
static enum history_verdict verdict_past_fork(const struct view *view,
                                              const struct timeline *history)
{
    const struct pg_view *pg = &view->pg;
    bool shows_replay = pg->state == PG_UP && pg->standby.replayed != LSN_NONE;
    if (!shows_replay || !timeline_contains(history, &pg->timeline, pg->standby.replayed))
        return HISTORY_DIVERGED;
    if (pg->standby.wal_exhausted ||
        !(lsn_ends_record(pg->position) || view_replay_is_held_up(view)))
        return HISTORY_SAME;
    return HISTORY_NEEDS_SEARCH;
}

/* The control file of a standby that has not opened can lag behind a record that is known. */
static lsn_t end_of_known_wal(const struct view *view)
{
    lsn_t end = view_position_to_contain(view), record = view->memory.record_at;
    return view->pg.state == PG_STARTING && record != LSN_NONE && record >= end ? record + 1 : end;
}

static enum history_verdict compare_with(const struct view *view, const struct timeline *history)
{
    const struct pg_view *pg = &view->pg;
    if (history == NULL || !timeline_comparable(history, &pg->timeline))
        return HISTORY_UNKNOWN;
    if (timeline_equal(history, &pg->timeline))
        return HISTORY_SAME;
    if (!timeline_contains(history, &pg->timeline, end_of_known_wal(view)))
        return verdict_past_fork(view, history);
    return pg->state == PG_DOWN && pg->held ? HISTORY_UNKNOWN : HISTORY_SAME;
}

/* If the histories say nothing, a pg_rewind that has run against this leader has compared them. */
static enum history_verdict compare_with_leader(const struct view *view)
{
    const struct timeline *leader = history_of_leader(view);
    if (view->pg.down.rewinding)
        return HISTORY_DIVERGED;
    bool comparable = leader != NULL && timeline_comparable(leader, &view->pg.timeline);
    if (comparable && standby_leader_is_behind(view, leader))
        return HISTORY_SAME;
    enum history_verdict verdict = compare_with(view, leader);
    bool checked = view->memory.rewind_checked && !view->pg.held;
    return verdict == HISTORY_UNKNOWN && checked ? HISTORY_SAME : verdict;
}

/* Does /history show where the cluster left this running standby's timeline? The confirmed position
 * can show that the key is out of date. After S4, no other member may lead. */
static bool etcd_shows_fork(const struct view *view, lsn_t fork)
{
    const struct dcs_view *dcs = &view->dcs;
    uint32_t own = view->pg.timeline.tli;
    bool outdated = dcs->confirmed_exists && dcs->confirmed.tli == own && dcs->confirmed_lsn > fork;
    bool left = own <= dcs->history_end.tli && !outdated;
    return left && view_standby_is_running(view) && cluster_kind(view)->leader_is_primary &&
           !text_equal(dcs->sync.leader, view->self);
}

/* A leader race cannot wait for replay, so a record counts once it is received or found. */
static enum history_verdict compare_with_etcd(const struct view *view)
{
    const struct pg_view *pg = &view->pg;
    lsn_t fork = view_position_in_history(view, pg->timeline.tli, UINT64_MAX);
    if (!etcd_shows_fork(view, fork))
        return HISTORY_UNKNOWN;
    bool received = pg->position > fork && lsn_ends_record(pg->position);
    bool found = pg->held && view->memory.record_past_fork;
    return pg->standby.replayed > fork || received || found ? HISTORY_DIVERGED : HISTORY_SAME;
}

enum history_verdict history_compare(const struct view *view, enum history_source source)
{
    if (source == HISTORY_OF_LEADER)
        return compare_with_leader(view);
    if (source == HISTORY_OF_ETCD)
        return compare_with_etcd(view);
    return compare_with(view, source == HISTORY_OF_REMOTE ? history_of_remote(view)
                                                          : history_of_archive(view));
}

bool history_of_archive_lacks_bytes(const struct view *view)
{
    const struct timeline *history = history_of_archive(view);
    return history != NULL && timeline_comparable(history, &view->pg.timeline) &&
           !timeline_contains(history, &view->pg.timeline, view->pg.position);
}
