#include "sidecar/core/remote/archive_survey.h"

#include <stddef.h>
#include <string.h>

#include "sidecar/core/rejoin/history.h"
#include "sidecar/core/remote/archive_start.h"
#include "sidecar/core/remote/conflict.h"
#include "sidecar/core/remote/remote.h"

enum {
    ROUND_MS = 10000,
    STREAMING_ROUND_MS = 60000,
    /* The session holds a snapshot while a command hangs, and that can hold up a stream's replay. */
    AFTER_HANG_MS = 300000,
    OWN_GROWS_MS = 60000,
    OWN_GROWS_SEGMENTS = 2,
    STANDS_STILL_MS = 45000,
    /* A skipped number can lack its history file. Every few rounds look past such a gap. */
    GAP_MAX = 2,
    GAP_ROUNDS = 3,
};

/* ---- the later histories ---- */

void archive_survey_reset(struct archive_survey *survey)
{
    memset(survey, 0, offsetof(struct archive_survey, later));
}

static void forget_history(struct archive_survey *survey, size_t at)
{
    survey->n--;
    memmove(&survey->later[at], &survey->later[at + 1],
            (survey->n - at) * sizeof(survey->later[0]));
}

/* If there are too many, the oldest makes room: recovery considers only the newest. */
void archive_survey_note(struct archive_survey *survey, const struct fetch *fetch)
{
    uint32_t tli = fetch->history.tli;
    size_t at = 0;
    if (tli <= survey->own)
        return;
    while (at < survey->n && survey->later[at].timeline.tli < tli)
        at++;
    if (at < survey->n && survey->later[at].timeline.tli == tli)
        forget_history(survey, at);
    if (survey->n == SURVEY_HISTORIES_MAX) {
        if (at-- == 0)
            return;
        forget_history(survey, 0);
    }
    memmove(&survey->later[at + 1], &survey->later[at],
            (survey->n - at) * sizeof(survey->later[0]));
    survey->later[at] = (struct archived_history){ fetch->history, fetch->restored };
    survey->n++;
}

static uint32_t newest_number(const struct archive_survey *survey)
{
    return survey->n > 0 ? survey->later[survey->n - 1].timeline.tli : 0;
}

static bool is_dismissed(const struct view *view, const struct timeline *history)
{
    return branch_marks_dismissal(&view->dcs.branches, history, UINT64_MAX) != NULL;
}

static const struct archived_history *newest_candidate(const struct archive_survey *survey,
                                                       const struct view *view)
{
    for (size_t i = survey->n; i-- > 0;)
        if (survey->later[i].timeline.n > 0 &&
            !archive_start_bars_here(view, &survey->later[i].timeline))
            return &survey->later[i];
    return NULL;
}

/* Recovery finds no timeline past a number without a history file. Returns such a number, or 0. */
static uint32_t find_gap(const struct archive_survey *survey, const struct timeline *local,
                         uint32_t candidate)
{
    uint32_t next = (local->tli > survey->own ? local->tli : survey->own) + 1;
    for (size_t i = 0; i < survey->n; i++)
        next += survey->later[i].timeline.tli == next;
    return next < candidate && survey->n < SURVEY_HISTORIES_MAX ? next : 0;
}

/* Recovery looks for a later timeline only up to the first history that is missing, so it is enough to
 * hide the one after the last that may be followed. Until the archive has answered, the marks' numbers
 * must do. */
static uint32_t choose_hidden(const struct archive_survey *survey, const struct view *view)
{
    const struct branch_marks *all = &view->dcs.branches;
    uint32_t offered = view->archive.timeline.tli, wanted = offered != 0 ? offered : survey->own;
    bool accepts_loss = view->requests.accept_loss && view->archive.newest > survey->own;
    if (accepts_loss || view->memory.promotion.given_up != 0)
        return survey->own + 1;
    if (view->remote.timeline.tli > wanted) /* a remote primary overrules a dismissal */
        wanted = view->remote.timeline.tli;
    for (size_t i = 0; i < survey->n; i++)
        if (survey->later[i].timeline.tli > wanted &&
            archive_start_bars_here(view, &survey->later[i].timeline))
            return wanted + 1;
    uint32_t lowest = 0;
    for (size_t i = 0; i < all->n; i++) {
        const struct branch_mark *mark = &all->marks[i];
        bool applies = mark->dismissed && mark->from == mark->begin && mark->tli > wanted;
        if (applies && (lowest == 0 || mark->tli < lowest))
            lowest = mark->tli;
    }
    return lowest;
}

/* Recovery that aims at a copy's timeline goes on with its own where it finds no other segment. But it
 * refuses the source's next timeline, and a promotion would write a wrong history. PostgreSQL does not
 * show its aim. A server that has a later timeline sends that history again, so a restart is useless. */
static bool is_misled(const struct view *view, const struct timeline *local)
{
    const struct pg_view *pg = &view->pg;
    uint32_t own = pg->timeline.tli;
    if (pg->state != PG_UP || pg->held || pg->standby.streaming || local->tli <= own)
        return false;
    bool leader_has_later =
        view_leader_is_primary(view) && view_peer(view, view->dcs.leader)->member.timeline > own;
    return !leader_has_later && view->remote.timeline.tli <= own && is_dismissed(view, local);
}

/* A history that returns after the restart comes from a host, so the restart is not repeated. */
static bool restart_may_help(struct archive_survey *survey, const struct view *view,
                             const struct timeline *local)
{
    if (view->pg.state == PG_DOWN)
        survey->restarted_for = survey->misled_by;
    else if (local->tli > view->pg.timeline.tli && !is_dismissed(view, local))
        survey->restarted_for = survey->misled_by = 0;
    if (!is_misled(view, local) || local->tli == survey->restarted_for)
        return false;
    survey->misled_by = local->tli;
    return true;
}

/* A timeline that begins right at this member's position is a correct parent for the next. */
uint32_t archive_survey_aim(const struct view *view, const struct timeline *local)
{
    const struct pg_view *pg = &view->pg;
    if (!view_standby_is_running(view) || pg->held || local->tli <= pg->timeline.tli ||
        local->n == 0)
        return 0;
    bool begins_here = timeline_contains(local, &pg->timeline, pg->position) &&
                       local->entries[local->n - 1].switch_at == pg->position;
    return begins_here ? 0 : local->tli;
}

/* ---- the segment with the fork ---- */

/* The new timeline's segment may never come. The wait ends if the old timeline goes on, as after the
 * promotion of a copy, and for a promotion, which needs the WAL up to the fork. After pg_rewind the
 * control file names the new timeline, but replay begins before the fork. */
static bool awaits_fork_segment(const struct archive_survey *survey, const struct timeline *aim,
                                const struct view *view)
{
    const struct pg_view *pg = &view->pg;
    if (aim->n == 0 || pg->held || view->policy.promoting || is_dismissed(view, aim))
        return false;
    for (uint32_t i = 0; i < aim->n; i++) {
        const struct branch_mark left = branch_left_by(aim, aim->entries[i].tli);
        const struct branch_mark *mark = branch_marks_find(&view->dcs.branches, &left);
        if (mark != NULL && !mark->dismissed)
            return false;
    }
    if (pg->state != PG_UP)
        return pg->in_backup || survey->own < aim->tli;
    return pg->timeline.tli < aim->tli && timeline_contains(aim, &pg->timeline, pg->position);
}

/* A backup that has not become consistent before that segment ends in it, or later. So it gets its own
 * timeline's file as in PostgreSQL, and is judged once it has opened. */
static void hide_fork_segment(const struct archive_survey *survey, const struct survey_facts *facts,
                              const struct view *view, struct hidden_files *hidden)
{
    const struct timeline *aim = facts->aim;
    uint64_t size = facts->segment_size;
    uint32_t needed = view->pg.in_backup && facts->asks_for_hidden ? survey->own : 0;
    for (size_t i = aim->n; size != 0 && i-- > 0 && hidden->n_segments < SURVEY_SEGMENTS_MAX;) {
        const struct timeline_entry *fork = &aim->entries[i];
        bool lies_ahead = view->pg.in_backup || fork->tli >= survey->own;
        if (lies_ahead && fork->tli != needed)
            hidden->segments[hidden->n_segments++] =
                (struct wal_file){ fork->tli, fork->switch_at / size };
    }
}

/* ---- which timeline grows ---- */

/* Has this member's timeline outlived the fork that it has passed? Segments that arrive late or are
 * replayed late prove nothing, so it also needs a commit from well after the other history appeared.
 * The clocks of two sites can differ, so that commit is not enough either. */
static bool own_timeline_grows(struct archive_survey *survey, const struct survey_facts *facts,
                               const struct view *view)
{
    lsn_t replayed = view->pg.standby.replayed;
    enum conflict_kind conflict = conflict_of(view).kind;
    bool may_be_copy = conflict == CONFLICT_LEFT_GROWS || conflict == CONFLICT_ON_DISMISSED;
    if (!history_has_diverged(view, HISTORY_OF_ARCHIVE) || replayed == LSN_NONE || may_be_copy)
        return false;
    const struct branch_mark fork = branch_beyond(&view->archive.timeline, &view->pg.timeline);
    if (!branch_equal(&fork, &survey->fork)) {
        survey->fork = fork;
        survey->fork_since = view->now;
        survey->fork_since_wall = facts->now;
        survey->grows_from = LSN_NONE;
    }
    if (mono_diff(view->now, survey->fork_since) < OWN_GROWS_MS)
        return false;
    if (survey->grows_from == LSN_NONE)
        survey->grows_from = replayed;
    uint64_t size = facts->segment_size;
    return replayed / size >= survey->grows_from / size + OWN_GROWS_SEGMENTS &&
           facts->last_commit.ms > survey->fork_since_wall.ms + OWN_GROWS_MS;
}

/* `own` is the timeline that this member is on, or waits for. */
static struct branch_mark find_growth(struct archive_survey *survey,
                                      const struct survey_facts *facts, const struct view *view,
                                      const struct timeline *own)
{
    const struct branch_marks *marks = &view->dcs.branches;
    if (!view_standby_is_running(view) || facts->segment_size == 0)
        return (struct branch_mark){ .tli = 0 };
    if (!survey->has_branches || !branches_are_current(&survey->branches, own, marks)) {
        const struct side_branches earlier = survey->branches;
        branches_init(&survey->branches, own, marks, facts->segment_size, facts->now);
        if (survey->has_branches)
            branches_recall_successors(&survey->branches, &earlier);
        survey->has_branches = true;
        survey->in_round &= survey->next_history != 0; /* a fetch under way is of a former one */
    }
    if (own_timeline_grows(survey, facts, view)) {
        struct branch_mark copy = survey->fork;
        copy.dismissed = true;
        return copy;
    }
    if (!view->policy.promoting || branch_marks_find(marks, &survey->found) != NULL)
        survey->found.tli = 0;
    return survey->found.tli != 0 ? survey->found : branches_alive(&survey->branches);
}

void archive_survey_note_branch(struct archive_survey *survey, struct branch_mark branch)
{
    survey->found = branch;
}

static void track_own_timeline(struct archive_survey *survey, const struct view *view)
{
    if (view->pg.timeline.tli != 0 && view->pg.timeline.tli != survey->own) {
        survey->own = view->pg.timeline.tli;
        survey->found.tli = 0;
        survey->in_round = false; /* a fetch under way is for the former timeline */
    }
    while (survey->n > 0 && survey->later[0].timeline.tli <= survey->own)
        forget_history(survey, 0);
    if (branch_marks_find(&view->dcs.branches, &survey->fork) != NULL)
        survey->fork.tli = 0; /* if the dismissal is undone, the growth must be seen again */
    if (view->pg.standby.replayed != survey->replayed || survey->replayed_at.ms == 0) {
        survey->replayed = view->pg.standby.replayed;
        survey->replayed_at = view->now;
    }
}

struct hidden_files archive_survey_update(struct archive_survey *survey,
                                          const struct survey_facts *facts, struct view *view)
{
    track_own_timeline(survey, view);
    const struct archived_history *candidate = newest_candidate(survey, view);
    view->archive = (struct archive_view){ .newest = newest_number(survey) };
    if (candidate != NULL) {
        view->archive.timeline = candidate->timeline;
        view->archive.restored = candidate->restored > survey->own;
        view->archive.gap = find_gap(survey, facts->local, candidate->timeline.tli);
    }
    view->archive.stands_still = mono_true_for(survey->replayed_at, view->now, STANDS_STILL_MS);
    bool awaits = awaits_fork_segment(survey, facts->aim, view);
    view->archive.finding =
        find_growth(survey, facts, view, awaits ? facts->aim : &view->pg.timeline);
    view->archive.misled =
        view->policy.remote_archive && restart_may_help(survey, view, facts->local);
    struct hidden_files hidden = { .history = choose_hidden(survey, view) };
    if (awaits)
        hide_fork_segment(survey, facts, view, &hidden);
    if (hidden.history > view->archive.newest)
        view->archive.newest = hidden.history;
    return hidden;
}

/* ---- the rounds ---- */

bool archive_survey_runs(const struct view *view)
{
    bool has_session = view->pg.state == PG_UP && view->pg.in_recovery;
    return has_session && view->policy.remote_archive && !view->policy.promoting &&
           remote_is_wal_source(view);
}

static bool round_is_due(const struct archive_survey *survey, const struct view *view)
{
    int64_t streaming_ms = survey->hung ? AFTER_HANG_MS : STREAMING_ROUND_MS;
    return survey->began.ms == 0 || mono_diff(view->now, survey->began) >=
                                        (view->pg.standby.streaming ? streaming_ms : ROUND_MS);
}

/* The newest history is read again, because its files can be deleted and the numbers reused. */
static void begin_round(struct archive_survey *survey, const struct view *view)
{
    survey->in_round = true;
    survey->hung = false;
    survey->gap = ++survey->rounds % GAP_ROUNDS == 0 ? GAP_MAX : 0;
    survey->began = view->now;
    /* The source can still take a number that was missing below a known history. Another round asks
     * for that than the one that looks past the newest. */
    bool from_newest =
        survey->n > 0 && !survey->lost_newest &&
        (survey->rounds % GAP_ROUNDS != 1 || survey->n == newest_number(survey) - survey->own);
    survey->next_history = from_newest ? newest_number(survey) : survey->own + 1;
    branches_begin_pass(&survey->branches, false, view->pg.position);
}

bool archive_survey_next_file(struct archive_survey *survey, const struct view *view,
                              struct fetch_request *ret_request)
{
    if (!survey->in_round &&
        (survey->own == 0 || !survey->has_branches || !round_is_due(survey, view)))
        return false;
    if (!survey->in_round)
        begin_round(survey, view);
    if (survey->next_history != 0) {
        *ret_request = (struct fetch_request){ .file = { survey->next_history, WAL_HISTORY } };
        return true;
    }
    /* A stream has shown which timeline the source is on. */
    survey->in_round = !view->pg.standby.streaming && !branches_pass_is_over(&survey->branches);
    if (survey->in_round)
        *ret_request = branches_next_file(&survey->branches);
    return survey->in_round;
}

static void handle_history(struct archive_survey *survey, const struct fetch *fetch)
{
    bool found = fetch->history.tli != 0;
    archive_survey_note(survey, fetch);
    if (found || survey->next_history == newest_number(survey))
        survey->lost_newest = !found;
    bool goes_on = found || survey->gap > 0;
    survey->gap -= !found && goes_on;
    survey->next_history = goes_on ? survey->next_history + 1 : 0;
}

void archive_survey_handle_fetch(struct archive_survey *survey, const struct fetch *fetch,
                                 struct mono now)
{
    if (!survey->in_round)
        return;
    if (fetch->outcome == FETCH_BROKEN) {
        survey->in_round = false;
        survey->hung = true;
    } else if (survey->next_history != 0) {
        handle_history(survey, fetch);
    } else {
        branches_handle_fetch(&survey->branches, fetch, now);
    }
}
