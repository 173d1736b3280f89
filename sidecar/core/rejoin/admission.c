#include "sidecar/core/rejoin/admission.h"

#include "sidecar/core/rejoin/history.h"
#include "sidecar/core/remote/remote.h"
#include "sidecar/core/view/cluster_kind.h"

struct source_server {
    uint32_t tli;                   /* 0: there is none, or it is not ready */
    const struct timeline *history; /* NULL: not known */
    bool primary;
};

static struct source_server find_source(const struct view *view)
{
    const struct remote_view *remote = &view->remote;
    enum history_source followed = history_followed(view);
    if (followed == HISTORY_OF_REMOTE && remote->system_id == view->pg.system_id)
        return (struct source_server){ remote->timeline.tli, &remote->timeline, true };
    /* A held server's files cannot be compared with an archive. */
    if (followed == HISTORY_OF_ARCHIVE && view->pg.held && is_running_standby_leader(view))
        return (struct source_server){ view->archive.timeline.tli, NULL, true };
    if (!view_leader_is_primary(view))
        return (struct source_server){ .tli = 0 };
    const struct member *leader = &view_peer(view, view->dcs.leader)->member;
    return (struct source_server){ leader->timeline, history_of_leader(view),
                                   leader->role == MEMBER_ROLE_PRIMARY };
}

const char *admission_source(const struct view *view)
{
    return remote_is_wal_source(view) ? REMOTE_NAME : view->dcs.leader;
}

/* Without a source that has decided the end of this timeline, a start would aim at the newest
 * history file in pg_wal, or at the cluster's from an archive. */
const struct timeline *admission_history(const struct view *view)
{
    const struct pg_view *pg = &view->pg;
    const struct source_server source = find_source(view);
    const struct timeline *later = &pg->down.later_history;
    bool decided = source.history != NULL && (source.primary || source.tli > pg->timeline.tli);
    if (pg->held || view->guard.tree_alive || decided)
        return source.history;
    bool leaderless = source.tli == 0 && cluster_kind(view)->leader_is_primary;
    if (leaderless && view->dcs.history.tli > later->tli &&
        timeline_comparable(&view->dcs.history, &pg->timeline))
        later = &view->dcs.history;
    return later->tli > pg->timeline.tli ? later : source.history;
}

lsn_t admission_fork_lsn(const struct view *view)
{
    const struct timeline *history = admission_history(view);
    return history != NULL ? timeline_divergence(history, &view->pg.timeline) : LSN_NONE;
}

enum search_result fork_search_result(const struct view *view)
{
    const struct pg_down_view *down = &view->pg.down;
    if (down->continues_at != LSN_NONE)
        return FORK_SEARCH_RECORD;
    if (down->ends_by != LSN_NONE)
        return FORK_SEARCH_NO_RECORD;
    return down->fork_checked ? FORK_SEARCH_FAILED : FORK_SEARCH_NOT_RUN;
}

/* A search for another fork or history does not count. Only for a view with a fork. */
static enum search_result search_at_fork(const struct view *view)
{
    const struct pg_down_view *down = &view->pg.down;
    enum search_result result = fork_search_result(view);
    lsn_t searched = result == FORK_SEARCH_RECORD ? down->continues_at : down->ends_by;
    bool same_fork = result == FORK_SEARCH_FAILED || searched == admission_fork_lsn(view);
    bool same_history =
        down->searched_for == 0 || down->searched_for == admission_history(view)->tli;
    return down->fork_checked && same_fork && same_history ? result : FORK_SEARCH_NOT_RUN;
}

/* ---- a standby that is not held yet ---- */

/* A stopped standby whose next start could move to a later timeline, past records that its files
 * already contain. A base backup is exempt, because it must replay until it is consistent. */
static bool is_stopped_before_later_timeline(const struct view *view)
{
    const struct pg_view *pg = &view->pg;
    bool at_rest = !view->guard.tree_alive && pg->dir == DATA_DIR_VALID;
    bool unfinished = pg->in_backup || pg->down.rewinding || pg->down.restoring;
    if (!at_rest || unfinished || pg->held || pg->down.was_primary)
        return false;
    return admission_fork_lsn(view) != LSN_NONE && admission_history(view)->tli > pg->timeline.tli;
}

/* After a failed search, only a hold keeps recovery from aiming at a history file that it already has.
 * A standby with WAL of that timeline has passed the fork, and may have commits there. */
bool admission_holds(const struct view *view)
{
    const struct pg_view *pg = &view->pg;
    if (!is_stopped_before_later_timeline(view))
        return pg->held;
    if (!timeline_contains(admission_history(view), &pg->timeline, view_position_to_contain(view)))
        return true;
    enum search_result search = search_at_fork(view);
    bool has_only_history = pg->down.later_history.tli != 0 && !pg->down.on_later_history;
    return search == FORK_SEARCH_RECORD || (search == FORK_SEARCH_FAILED && has_only_history);
}

bool admission_needs_search(const struct view *view)
{
    return is_stopped_before_later_timeline(view) && search_at_fork(view) == FORK_SEARCH_NOT_RUN &&
           !admission_holds(view);
}

/* The archive is safe for a server that stays on its timeline, and once the WAL is known to end by the
 * fork of the cluster's history. A history that only pg_wal has may not be the archive's newest. */
bool admission_defers_archive(const struct view *view)
{
    const struct pg_view *pg = &view->pg;
    const struct source_server source = find_source(view);
    bool stays = admission_holds(view) || (source.primary && source.tli == pg->timeline.tli);
    if (stays || pg->down.was_primary)
        return false;
    bool ends_by_fork =
        is_stopped_before_later_timeline(view) && search_at_fork(view) == FORK_SEARCH_NO_RECORD;
    return !ends_by_fork || admission_history(view) == &pg->down.later_history;
}

/* ---- a held server ---- */

static enum admission judge_delayed(const struct pg_view *pg, lsn_t fork)
{
    bool arrived =
        pg->state == PG_UP && (pg->standby.replayed >= fork || pg->standby.wal_exhausted);
    return arrived ? ADMISSION_DIVERGED : ADMISSION_DELAYED;
}

/* A running server's files cannot be compared, so the verdict from before its start stands while the
 * fork is the same. One that was behind is compared again once it has replayed up to the fork. */
static enum admission judge_running(const struct view *view, lsn_t fork)
{
    enum admission last = view->memory.admission;
    lsn_t replayed = view->pg.state == PG_UP ? view->pg.standby.replayed : view->pg.position;
    bool stands = last == ADMISSION_DOUBTFUL || last == ADMISSION_DIVERGED ||
                  (last == ADMISSION_BEHIND && replayed < fork);
    return stands && view->memory.admission_fork == fork ? last : ADMISSION_UNCHECKED;
}

/* Crash recovery would write other WAL in place of what is missing before the fork, so such a
 * server cannot be rewound yet. One that was just promoted would skip crash recovery as a standby,
 * and count as consistent with pages that are newer than its minimum recovery point. */
static enum admission judge_files(const struct view *view, lsn_t fork)
{
    const struct pg_view *pg = &view->pg;
    const struct pg_down_view *down = &pg->down;
    switch (search_at_fork(view)) { /* coverage: there is no other result */
    case FORK_SEARCH_NOT_RUN:
        return ADMISSION_UNCHECKED;
    case FORK_SEARCH_RECORD:
        return down->delayed && pg->position < fork ? ADMISSION_DELAYED : ADMISSION_DIVERGED;
    case FORK_SEARCH_FAILED: /* a standby's replay shows where its WAL ends */
        return !pg->held && pg->position < fork ? ADMISSION_BEHIND : ADMISSION_DOUBTFUL;
    case FORK_SEARCH_NO_RECORD:
        break;
    }
    if (down->ends_early && pg->position < fork)
        return ADMISSION_BEHIND;
    if (!down->files_match)
        return ADMISSION_DOUBTFUL;
    if (down->just_promoted && pg->position < fork)
        return pg->start_failures == 0 ? ADMISSION_BEHIND : ADMISSION_DOUBTFUL;
    return ADMISSION_GRANTED;
}

enum admission admission_of(const struct view *view)
{
    const struct pg_view *pg = &view->pg;
    const struct source_server source = find_source(view);
    if (!admission_holds(view))
        return ADMISSION_GRANTED;
    if (source.tli == 0 || pg->dir != DATA_DIR_VALID)
        return ADMISSION_DEFERRED;
    if (pg->down.rewinding)
        return ADMISSION_DIVERGED;
    if (pg->in_backup) /* the copy of a held server first becomes consistent */
        return ADMISSION_DEFERRED;
    /* A standby leader proves nothing until it has passed the end of this timeline. */
    if (!source.primary && source.tli <= pg->timeline.tli &&
        !history_has_diverged(view, HISTORY_OF_LEADER))
        return ADMISSION_DEFERRED;
    lsn_t fork = admission_fork_lsn(view);
    if (fork == LSN_NONE || source.history == NULL)
        return ADMISSION_DOUBTFUL;
    if (view->guard.tree_alive && view->memory.admission == ADMISSION_DELAYED &&
        view->memory.admission_fork == fork)
        return judge_delayed(pg, fork);
    bool recovered = pg->down.was_primary && pg->down.clean_stop; /* which has written WAL */
    if (recovered ||
        !timeline_contains(source.history, &pg->timeline, pg->position + pg->down.at_checkpoint))
        return ADMISSION_DIVERGED;
    if (view->guard.tree_alive)
        return judge_running(view, fork);
    /* Only one primary writes a timeline, so this is a snapshot of the source's own volume. */
    if (timeline_equal(source.history, &pg->timeline))
        return ADMISSION_GRANTED;
    return judge_files(view, fork);
}

void admission_update_memory(struct view *view)
{
    const struct pg_view *pg = &view->pg;
    if (pg->state == PG_UP || pg->in_backup || pg->dir == DATA_DIR_EMPTY ||
        !view->policy.remote_archive)
        view->memory.record_at = LSN_NONE;
    else if (fork_search_result(view) == FORK_SEARCH_RECORD && pg->later_wal == 0)
        view->memory.record_at = pg->down.continues_at;
    if (view->guard.tree_alive || view->pg.state != PG_DOWN)
        return;
    view->memory.admission = admission_of(view);
    view->memory.admission_fork = admission_fork_lsn(view);
    view->memory.record_past_fork = fork_search_result(view) == FORK_SEARCH_RECORD;
}

bool admission_withholds_archive(const struct view *view)
{
    const struct pg_view *pg = &view->pg;
    bool has_archive = pg->repository || pg->standby.archive;
    bool was_succeeded = cluster_kind(view)->leader_is_primary &&
                         pg->timeline.tli < history_latest_timeline(&view->dcs);
    return pg->held && has_archive && was_succeeded;
}
