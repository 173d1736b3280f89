#include "sidecar/core/remote/conflict.h"

#include <stdio.h>

#include "sidecar/core/decision.h"
#include "sidecar/core/rejoin/history.h"
#include "sidecar/core/remote/remote.h"

/* A promotion ends the repairs, and waits for no primary on a lower timeline. So only its own query
 * counts, once that has been answered. */
static bool remote_primary_decides(const struct view *view)
{
    if (view->drain.remote != REMOTE_UNASKED)
        return view->drain.remote == REMOTE_IS_PRIMARY;
    return view->remote.system_id != 0 && view->remote.system_id == view->pg.system_id;
}

/* Returns the mark of a timeline that goes on, and that this member has left or has passed over. */
static const struct branch_mark *growing_branch(const struct view *view)
{
    const struct timeline *own = &view->pg.timeline;
    for (size_t i = 0; i < view->dcs.branches.n; i++) {
        const struct branch_mark *mark = &view->dcs.branches.marks[i],
                                 left = branch_left_by(own, mark->tli);
        if (!mark->dismissed && (branch_equal(mark, &left) || timeline_was_skipped(own, mark->tli)))
            return mark;
    }
    return NULL;
}

/* Recovery leaves a timeline that ends in a partial record by itself. But the search for the archive's
 * end skips that history, and a promotion must not come first. */
static bool has_passed_fork(const struct view *view)
{
    return history_has_diverged(view, HISTORY_OF_ARCHIVE) ||
           (view->drain.archive == ARCHIVE_ENDS && history_of_archive_lacks_bytes(view));
}

struct conflict conflict_of(const struct view *view)
{
    const struct timeline *own = &view->pg.timeline, *later = &view->archive.timeline;
    bool follows = is_running_standby_leader(view) || remote_start_is_slow(view);
    if (!view->policy.remote_archive || !follows || remote_primary_decides(view))
        return (struct conflict){ CONFLICT_NONE };
    const struct branch_mark *dismissed =
        branch_marks_dismissal(&view->dcs.branches, own, view->pg.position);
    const struct branch_mark *growing = growing_branch(view);
    if (dismissed != NULL)
        return (struct conflict){ CONFLICT_ON_DISMISSED, dismissed->tli, dismissed->from };
    if (growing != NULL)
        return (struct conflict){ CONFLICT_LEFT_GROWS, growing->tli, growing->from };
    if (has_passed_fork(view))
        return (struct conflict){ CONFLICT_FORKED, later->tli, timeline_divergence(later, own) };
    if (view->archive.gap != 0 && view_standby_is_running(view))
        return (struct conflict){ CONFLICT_GAP, later->tli, timeline_divergence(later, own) };
    return (struct conflict){ CONFLICT_NONE };
}

/* The timeline that this member has followed in place of the first that goes on, or else its own. */
static uint32_t followed_instead(const struct view *view)
{
    const struct timeline *own = &view->pg.timeline;
    const struct branch_mark *growing = growing_branch(view);
    for (uint32_t i = 0; growing != NULL && i < own->n; i++)
        if (own->entries[i].tli > growing->tli)
            return own->entries[i].tli;
    return own->tli;
}

static void describe_gap(const struct archive_view *archive, char ret_text[ALARM_TEXT_MAX])
{
    uint32_t tli = archive->timeline.tli;
    (void)snprintf(
        ret_text, ALARM_TEXT_MAX,
        "the archive has timeline %u, but recovery does not find it, because %08X.history is missing. If the "
        "source is on timeline %u, this cluster gets none of its commits: %s. If it is a promoted copy's, run "
        "\"pgvigilctl dismiss timeline %u\"",
        tli, archive->gap, tli,
        timeline_was_skipped(&archive->timeline, archive->gap)
            ? "put a file of that name with the line \"# Reserved\" into the archive"
            : "copy that file from the source's pg_wal into the archive",
        tli);
}

static void describe_late_commit(const struct view *view, const char *repair,
                                 char ret_text[ALARM_TEXT_MAX])
{
    const struct branch_mark *mark = growing_branch(view);
    uint32_t followed = followed_instead(view);
    char origin[LIMIT_REASON] = "shows no promotion of a standby, or has lost its first segment";
    if (mark->promoted_ms != 0)
        (void)snprintf(origin, sizeof(origin), "began %lld s earlier, at %lld",
                       (long long)((mark->commit_ms - mark->promoted_ms) / 1000),
                       (long long)(mark->promoted_ms / 1000));
    (void)snprintf(
        ret_text, ALARM_TEXT_MAX,
        "timeline %u has a commit in the archive, at Unix time %lld, that no failover explains: this member follows "
        "timeline %u, which %s. If the source is on timeline %u, as after its restore or if clocks differ, "
        "run \"pgvigilctl dismiss timeline %u\". If that is a promoted copy's, run "
        "\"pgvigilctl dismiss timeline %u\", and then %s",
        mark->tli, (long long)(mark->commit_ms / 1000), followed, origin, followed, mark->tli,
        followed, repair);
}

void conflict_describe(const struct view *view, char ret_text[ALARM_TEXT_MAX])
{
    const struct conflict conflict = conflict_of(view);
    char fork[LSN_TEXT_MAX], repair[LIMIT_REASON];
    lsn_format(conflict.fork, fork);
    (void)snprintf(
        repair, sizeof(repair), "%srun \"pgvigilctl reinit %s\", which keeps the old data",
        view->policy.remote_restores
            ? ""
            : "give standby_cluster a host that responds or a replica method with no_leader, and ",
        view->self);
    if (conflict.kind == CONFLICT_GAP)
        describe_gap(&view->archive, ret_text);
    else if (conflict.kind == CONFLICT_FORKED)
        (void)snprintf(
            ret_text, ALARM_TEXT_MAX,
            "the archive has timeline %u, which lacks the WAL that this member has replayed after %s. If the "
            "source has failed over or was restored, this cluster lacks every commit since: %s. If a copy was "
            "promoted and has archived there, run \"pgvigilctl dismiss timeline %u\"",
            conflict.tli, fork, repair, conflict.tli);
    else if (conflict.kind == CONFLICT_LEFT_GROWS && growing_branch(view)->commit_ms != 0)
        describe_late_commit(view, repair, ret_text);
    else if (conflict.kind == CONFLICT_LEFT_GROWS)
        (void)snprintf(
            ret_text, ALARM_TEXT_MAX,
            "timeline %u goes on in the archive after %s, but this member follows another. If that "
            "is a promoted copy's, run \"pgvigilctl dismiss timeline %u\", and then %s. If it is the source's, "
            "stop any server that archives the other, and run \"pgvigilctl dismiss timeline %u\"",
            conflict.tli, fork, followed_instead(view), repair, conflict.tli);
    else
        (void)snprintf(
            ret_text, ALARM_TEXT_MAX,
            "this member has followed timeline %u, which is dismissed. To return to the source's, "
            "%s. If it is the source's, run \"pgvigilctl dismiss timeline %u --undo\"",
            conflict.tli, repair, conflict.tli);
}

/* A stream that delivers WAL shows the source's timeline, and that growth will dismiss the other. An
 * idle one can come from a standby with the same discarded WAL. A gap matters only once replay has
 * reached it. */
static bool is_reported(const struct view *view)
{
    bool has_no_stream = !view->policy.remote_streams || view->pg.standby.follow_stuck ||
                         view->archive.stands_still || remote_start_is_slow(view);
    enum conflict_kind kind = conflict_of(view).kind;
    bool matters = kind == CONFLICT_GAP ? view->archive.stands_still : has_no_stream;
    return kind != CONFLICT_NONE && (matters || view->policy.promoting);
}

void conflict_raise_alarm(struct alarms *alarms, const struct view *view)
{
    char text[ALARM_TEXT_MAX];
    if (!is_reported(view))
        return;
    conflict_describe(view, text);
    alarm_raise(alarms, ALARM_TIMELINE_CONFLICT, "%s", text);
}

/* A copy is hardly ever restored in place, so that mark speaks for the source. */
bool conflict_decide_wait(const struct view *view, struct decision *decision)
{
    const struct conflict conflict = conflict_of(view);
    if (!is_reported(view))
        return false;
    decision->needs_reinit = conflict.kind == CONFLICT_FORKED && view->archive.restored;
    if (decision->needs_reinit)
        return set_decision(
            decision, ACT_WAIT,
            "standby leader; the local timeline has diverged from that of the source, which "
            "was restored in place; run \"pgvigilctl reinit %s\"",
            view->self);
    return set_decision(
        decision, ACT_WAIT,
        "standby leader; it is in conflict with timeline %u; see the alarm timeline-conflict",
        conflict.tli);
}

/* This member's own timeline is accepted without a conflict, as after a test promotion. */
struct branch_mark conflict_branch_to_dismiss(const struct view *view, uint32_t tli)
{
    const struct timeline *own = &view->pg.timeline, *later = &view->archive.timeline;
    const struct branch_mark *growing = growing_branch(view);
    struct branch_mark branch = { .tli = 0 };
    bool disputed = has_passed_fork(view) || view->archive.gap != 0;
    bool of_later = disputed && tli >= branch_beyond(later, own).tli &&
                    timeline_span_of(later, tli).end != LSN_NONE;
    if (growing != NULL && tli == growing->tli)
        branch = *growing;
    else if (of_later)
        branch = branch_of_timeline(later, tli);
    else if (own->n > 0 && tli == followed_instead(view))
        branch = branch_of_timeline(own, tli);
    branch.dismissed = true;
    return branch;
}
