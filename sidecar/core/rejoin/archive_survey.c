#include "sidecar/core/rejoin/archive_survey.h"

#include <stddef.h>
#include <string.h>

#include "sidecar/core/rejoin/archive_start.h"
#include "sidecar/core/rejoin/conflict.h"
#include "sidecar/core/rejoin/history.h"
#include "sidecar/core/rejoin/remote.h"

enum {
    ROUND_MS = 10000,
    STREAMING_ROUND_MS = 60000,
    /* The session holds a snapshot while a command hangs, and that can hold up a stream's replay. */
    AFTER_HANG_MS = 300000,
    /* A former primary can still archive what it had written. An alarm needs less proof that a
     * timeline lives than a dismissal does. */
    LEFT_GROWS_MS = 20000,
    OWN_GROWS_MS = 60000,
    OWN_GROWS_SEGMENTS = 2,
    STANDS_STILL_MS = 45000,
    BACKUP_WAITS_MS = 120000,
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

/* Recovery looks for a later timeline only up to the first history that is missing, so it is enough to
 * hide the one after the last that may be followed. Until the archive has answered, the marks' numbers
 * must do. */
static uint32_t choose_hidden(const struct archive_survey *survey, const struct view *view)
{
    const struct branch_marks *all = &view->dcs.branches;
    uint32_t offered = view->archive.timeline.tli, wanted = offered != 0 ? offered : survey->own;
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

/* ---- the segment with the fork ---- */

/* The new timeline's segment may never come. The wait ends if the old timeline goes on, as after the
 * promotion of a copy, and for a promotion, which needs the WAL up to the fork. */
static bool awaits_fork_segment(const struct timeline *aim, const struct view *view)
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
    return pg->state != PG_UP ||
           (pg->timeline.tli < aim->tli && timeline_contains(aim, &pg->timeline, pg->position));
}

/* After pg_rewind the control file names the new timeline, but replay begins before the fork. */
static void track_aim(struct archive_survey *survey, const struct view *view)
{
    const struct pg_view *pg = &view->pg;
    if (pg->state == PG_DOWN && pg->dir == DATA_DIR_VALID)
        survey->aim = pg->down.later_history.tli == 0 && pg->in_backup ? pg->timeline
                                                                       : pg->down.later_history;
    if (!awaits_fork_segment(&survey->aim, view))
        survey->aim.tli = survey->aim.n = 0;
}

/* A backup can need its own timeline's segment to become consistent, and until then nothing shows
 * which timeline grows. So its recovery goes on as PostgreSQL's would, and is judged afterwards. */
static bool backup_stays_closed(const struct view *view)
{
    return view->pg.state == PG_STARTING && view->pg.in_backup &&
           mono_diff(view->now, view->pg.state_since) >= BACKUP_WAITS_MS;
}

static void hide_fork_segment(const struct archive_survey *survey, const struct view *view,
                              uint64_t size, struct hidden_files *hidden)
{
    const struct timeline *aim = &survey->aim;
    uint32_t needed = backup_stays_closed(view) ? survey->own : 0;
    for (uint32_t i = aim->n; size != 0 && i-- > 0 && hidden->n_segments < SURVEY_SEGMENTS_MAX;) {
        uint64_t segment = aim->entries[i].switch_at / size;
        if (segment == aim->entries[aim->n - 1].switch_at / size && aim->entries[i].tli != needed)
            hidden->segments[hidden->n_segments++] =
                (struct wal_file){ aim->entries[i].tli, segment };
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
    const struct branch_mark rival = branch_beyond(&view->archive.timeline, &view->pg.timeline);
    if (!branch_equal(&rival, &survey->rival)) {
        survey->rival = rival;
        survey->rival_since = view->now;
        survey->rival_since_wall = facts->now;
        survey->grows_from = LSN_NONE;
    }
    if (mono_diff(view->now, survey->rival_since) < OWN_GROWS_MS)
        return false;
    if (survey->grows_from == LSN_NONE)
        survey->grows_from = replayed;
    uint64_t size = facts->segment_size;
    return replayed / size >= survey->grows_from / size + OWN_GROWS_SEGMENTS &&
           facts->last_commit.ms > survey->rival_since_wall.ms + OWN_GROWS_MS;
}

/* A timeline that has a mark is watched no longer. */
static void track_left_timelines(struct archive_survey *survey, const struct view *view,
                                 uint64_t segment_size)
{
    const struct timeline *own = survey->aim.tli != 0 ? &survey->aim : &view->pg.timeline;
    for (uint32_t i = 0; i < SURVEY_LEFT_MAX; i++) {
        struct branch_mark branch = { .tli = 0 };
        if (i == SURVEY_SIBLING)
            branch = survey->sibling;
        else if (i < own->n)
            branch = branch_left_by(own, own->entries[own->n - 1 - i].tli);
        if (branch_marks_find(&view->dcs.branches, &branch) != NULL)
            branch = (struct branch_mark){ .tli = 0 };
        if (branch_equal(&branch, &survey->left[i].branch))
            continue;
        survey->left[i] = (struct left_timeline){ branch, .next = branch.from / segment_size };
        if (i == survey->next_left && survey->next_history == 0)
            survey->in_round = false; /* a fetch under way is of the former one */
    }
}

static struct branch_mark find_growth(struct archive_survey *survey,
                                      const struct survey_facts *facts, const struct view *view)
{
    if (!view_standby_is_running(view) || facts->segment_size == 0)
        return (struct branch_mark){ .tli = 0 };
    track_left_timelines(survey, view, facts->segment_size);
    if (own_timeline_grows(survey, facts, view)) {
        struct branch_mark copy = survey->rival;
        copy.dismissed = true;
        return copy;
    }
    for (size_t i = 0; i < SURVEY_LEFT_MAX; i++)
        if (survey->left[i].grows)
            return survey->left[i].branch;
    return (struct branch_mark){ .tli = 0 };
}

struct hidden_files archive_survey_update(struct archive_survey *survey,
                                          const struct survey_facts *facts, struct view *view)
{
    if (view->pg.timeline.tli != 0 && view->pg.timeline.tli != survey->own) {
        survey->own = view->pg.timeline.tli;
        survey->skipped = survey->own - 1;
        survey->sibling = (struct branch_mark){ .tli = 0 };
        survey->in_round = false; /* a fetch under way is for the former timeline */
    }
    while (survey->n > 0 && survey->later[0].timeline.tli <= survey->own)
        forget_history(survey, 0);
    const struct archived_history *candidate = newest_candidate(survey, view);
    view->archive = (struct archive_view){ .newest = newest_number(survey) };
    if (candidate != NULL) {
        view->archive.timeline = candidate->timeline;
        view->archive.restored = candidate->restored > survey->own;
    }
    if (branch_marks_find(&view->dcs.branches, &survey->rival) != NULL)
        survey->rival.tli = 0; /* if the dismissal is undone, the growth must be seen again */
    if (view->pg.standby.replayed != survey->replayed || survey->replayed_at.ms == 0) {
        survey->replayed = view->pg.standby.replayed;
        survey->replayed_at = view->now;
    }
    view->archive.stands_still = mono_true_for(survey->replayed_at, view->now, STANDS_STILL_MS);
    track_aim(survey, view);
    view->archive.finding = find_growth(survey, facts, view);
    view->archive.misled = view->policy.remote_archive && is_misled(view, facts->local);
    struct hidden_files hidden = { .history = choose_hidden(survey, view) };
    hide_fork_segment(survey, view, facts->segment_size, &hidden);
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
    /* A stream has shown which timeline the source is on. */
    survey->next_left = view->pg.standby.streaming ? SURVEY_LEFT_MAX : 0;
}

bool archive_survey_next_file(struct archive_survey *survey, const struct view *view,
                              struct wal_file *ret_file)
{
    if (!survey->in_round && (survey->own == 0 || !round_is_due(survey, view)))
        return false;
    if (!survey->in_round)
        begin_round(survey, view);
    if (survey->next_history != 0) {
        *ret_file = (struct wal_file){ survey->next_history, WAL_HISTORY };
        return true;
    }
    for (; survey->next_left < SURVEY_LEFT_MAX; survey->next_left++) {
        const struct left_timeline *left = &survey->left[survey->next_left];
        if (survey->next_left == SURVEY_SIBLING && survey->sibling.tli == 0 &&
            timeline_was_skipped(&view->pg.timeline, survey->skipped)) {
            *ret_file = (struct wal_file){ survey->skipped, WAL_HISTORY };
            return true;
        }
        if (left->branch.tli != 0 && !left->grows) {
            *ret_file = (struct wal_file){ left->branch.tli, left->next + left->skip };
            return true;
        }
    }
    survey->in_round = false;
    return false;
}

/* Takes ever longer strides while it finds segments, because the timeline can be far ahead. Returns
 * true at its end. */
static bool advance_left_timeline(struct left_timeline *left, bool found, struct mono now)
{
    if (!found) {
        left->at_end = left->skip == 0;
        left->skip = 0;
        return left->at_end;
    }
    if (left->at_end && left->arrived_at.ms == 0)
        left->arrived_at = now;
    left->grows = left->at_end && mono_true_for(left->arrived_at, now, LEFT_GROWS_MS);
    left->at_end = false;
    left->next += left->skip + 1;
    if (left->skip < UINT16_MAX)
        left->skip = 2 * left->skip + 1;
    return false;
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

/* A missing history is asked for again in the next round. */
static void handle_skipped_history(struct archive_survey *survey, const struct fetch *fetch)
{
    if (fetch->history.n > 0)
        survey->sibling = branch_of_timeline(&fetch->history, fetch->history.tli);
    else if (fetch->history.tli != 0)
        survey->skipped--;
    if (fetch->history.n > 0 || fetch->history.tli == 0)
        survey->next_left++;
}

void archive_survey_note_outgrown(struct archive_survey *survey)
{
    survey->left[0].grows = survey->left[0].branch.tli != 0;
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
    } else if (survey->next_left == SURVEY_SIBLING && survey->sibling.tli == 0) {
        handle_skipped_history(survey, fetch);
    } else if (advance_left_timeline(&survey->left[survey->next_left], fetch_has_data(fetch),
                                     now)) {
        survey->next_left++;
    }
}
