#include "sidecar/core/sync/shown.h"

#include "sidecar/core/sync/sync.h"

static lsn_t later(lsn_t a, lsn_t b)
{
    return a > b ? a : b;
}

/* Enough members of /sync have the WAL up to here (S7), and all have that of earlier timelines (S10). */
static lsn_t confirmed_by_the_set(const struct view *view)
{
    lsn_t begin = timeline_span_of(&view->pg.timeline, view->pg.timeline.tli).begin;
    bool confirmed = view->dcs.confirmed_exists && view_has_confirmed_wal(view);
    return later(begin, confirmed ? view->dcs.confirmed_lsn : LSN_NONE);
}

static lsn_t known_flush(const struct follower *follower)
{
    return later(follower->flushed, follower->slot);
}

static bool is_in_sync(const struct view *view, size_t peer)
{
    return names_has(&view->dcs.sync.standbys, view->dcs.peers[peer].member.name);
}

lsn_t shown_search_start(const struct follower followers[LIMIT_MEMBERS], const struct view *view)
{
    lsn_t lowest = UINT64_MAX;
    for (size_t i = 0; i < view->dcs.sync.standbys.n; i++) {
        const struct peer *peer = view_peer(view, view->dcs.sync.standbys.name[i]);
        lsn_t flush = peer != NULL ? known_flush(&followers[peer - view->dcs.peers]) : LSN_NONE;
        lowest = flush < lowest ? flush : lowest;
    }
    return later(lowest, confirmed_by_the_set(view));
}

/* Both a clean stop and a crash recovery end with a checkpoint that is its own redo point. */
void shown_search_add(struct shown_search *search, const struct wal_record *record)
{
    if (record->kind == WAL_COMMIT || record->kind == WAL_PREPARE ||
        record->kind == WAL_COMMIT_PREPARED || record->kind == WAL_ABORT_PREPARED)
        search->last_commit = record->lsn + record->size;
    else if (record->kind == WAL_CHECKPOINT && record->redo == record->lsn)
        search->shown = search->last_commit;
}

/* The commit could have been acknowledged, which is all that S1 asks. */
static bool enough_have(lsn_t shown, const struct follower followers[LIMIT_MEMBERS],
                        const struct view *view)
{
    int having = 0;
    for (size_t i = 0; i < view->dcs.n_peers; i++)
        having += is_in_sync(view, i) && known_flush(&followers[i]) >= shown;
    return having >= sync_state_commit_rule(&view->dcs.sync).needed ||
           confirmed_by_the_set(view) >= shown;
}

void shown_fill_view(lsn_t shown, const struct follower followers[LIMIT_MEMBERS], struct mono at,
                     struct view *view)
{
    bool exposed = view->pg.state == PG_UP && !view->pg.in_recovery && shown != LSN_NONE &&
                   !enough_have(shown, followers, view);
    view->pg.primary.shows_unconfirmed = exposed;
    for (size_t i = 0; i < view->dcs.n_peers; i++)
        view->dcs.peers[i].lacks_shown_since =
            exposed && is_in_sync(view, i) && known_flush(&followers[i]) < shown
                ? mono_add(followers[i].advanced_at, mono_diff(view->now, at))
                : (struct mono){ 0 };
}

bool shown_is_withheld_from(const struct view *view, const struct peer *peer)
{
    if (peer == NULL) /* its key has expired, so it has been missing for long */
        return view->pg.primary.shows_unconfirmed;
    return peer->lacks_shown_since.ms != 0 &&
           mono_diff(view->now, peer->lacks_shown_since) > SYNC_RETURN_MS;
}

struct names shown_spared_standbys(const struct view *view)
{
    const struct names *standbys = &view->dcs.sync.standbys;
    struct names spared = { .n = 0 };
    for (size_t i = 0; i < standbys->n; i++)
        if (!shown_is_withheld_from(view, view_peer(view, standbys->name[i])))
            names_add(&spared, standbys->name[i]);
    return spared;
}
