#include "sidecar/core/rejoin/rivals.h"

#include <string.h>

enum {
    ANCESTORS_MAX = 8,
    IN_EVERY_PASS = 3,
    CURRENT_EVERY_PASSES = 6,
    DISCARDED_BYTES_MAX = 512 << 20, /* more is not read, and counts as unexplained */
    GROWS_MS = 20000,                /* one late segment proves nothing */
};

enum question { ASK_HISTORY, ASK_SEGMENT, ASK_SUCCESSOR, ASK_OWN_HISTORY };

static void set_branch(const struct rivals *rivals, struct rival *rival, struct branch_mark branch,
                       lsn_t fork)
{
    rival->branch = branch;
    rival->fork = fork;
    rival->next = branch.from / rivals->segment_size;
}

void rivals_init(struct rivals *rivals, const struct timeline *own,
                 const struct branch_marks *marks, uint64_t segment_size, struct wall now)
{
    *rivals =
        (struct rivals){ .own = *own, .marks = *marks, .segment_size = segment_size, .since = now };
    if (own->n == 0)
        return;
    uint32_t oldest = own->entries[own->n > ANCESTORS_MAX ? own->n - ANCESTORS_MAX : 0].tli;
    /* A promotion can skip many numbers, which must leave room for the ancestors. */
    size_t skipped = 0;
    for (uint32_t i = own->n, tli = own->tli - 1; i > 0 && tli >= oldest; tli--) {
        if (tli > own->entries[i - 1].tli && skipped++ < RIVALS_MAX - ANCESTORS_MAX) {
            rivals->all[rivals->n++].tli = tli;
            continue;
        }
        tli = own->entries[--i].tli;
        const struct branch_mark left = branch_left_by(own, tli);
        if (branch_marks_find(marks, &left) != NULL)
            continue;
        rivals->all[rivals->n].tli = tli;
        set_branch(rivals, &rivals->all[rivals->n++], left, left.from);
    }
    rivals->at = rivals->n;
}

void rivals_recall_successors(struct rivals *rivals, const struct rivals *earlier)
{
    if (!timeline_contains(&rivals->own, &earlier->own, 0))
        return;
    for (struct rival *rival = rivals->all; rival < rivals->all + rivals->n; rival++)
        for (const struct rival *known = earlier->all; known < earlier->all + earlier->n; known++)
            if (known->tli == rival->tli) {
                rival->successor_read = known->successor_read;
                rival->promoted_ms = known->promoted_ms;
            }
}

bool rivals_are_current(const struct rivals *rivals, const struct timeline *own,
                        const struct branch_marks *marks)
{
    for (size_t i = 0; i < marks->n; i++) {
        const struct branch_mark *known = branch_marks_find(&rivals->marks, &marks->marks[i]);
        if (known == NULL || known->dismissed != marks->marks[i].dismissed)
            return false;
    }
    return marks->n == rivals->marks.n && timeline_equal(&rivals->own, own);
}

/* ---- the verdict ---- */

static uint64_t segments_found(const struct rivals *rivals, const struct rival *rival)
{
    return rival->next - rival->branch.from / rivals->segment_size;
}

/* The successor's first segment can come late. Until then, its history shows that it had begun. */
static bool has_late_commit(const struct rivals *rivals, const struct rival *rival)
{
    int64_t begun_ms = rivals->since.ms != 0 ? rivals->since.ms + GROWS_MS : 0;
    return rival->last_commit_ms > (rival->successor_read ? rival->promoted_ms : begun_ms);
}

static bool is_unexplained(const struct rivals *rivals, const struct rival *rival)
{
    return has_late_commit(rivals, rival) ||
           segments_found(rivals, rival) > 1 + DISCARDED_BYTES_MAX / rivals->segment_size;
}

/* A former primary can take minutes to archive what it had written, which is no growth. */
static void judge(const struct rivals *rivals, struct rival *rival, struct mono now)
{
    bool arrived = rival->end != 0 && rival->next > rival->end;
    bool all_known = rival->successor_read && rivals->own_history_read;
    rival->end = rival->next;
    if (arrived)
        mono_track_since(&rival->arrived_at, has_late_commit(rivals, rival) || rival->ends_idle,
                         now);
    rival->lives |= (arrived && mono_true_for(rival->arrived_at, now, GROWS_MS)) ||
                    (all_known && is_unexplained(rivals, rival));
}

static struct branch_mark mark_of(const struct rivals *rivals, const struct rival *rival)
{
    struct branch_mark mark = rival->branch;
    if (has_late_commit(rivals, rival)) {
        mark.commit_ms = rival->last_commit_ms;
        mark.promoted_ms = rival->promoted_ms;
    }
    return mark;
}

struct branch_mark rivals_unexplained(const struct rivals *rivals)
{
    for (size_t i = 0; i < rivals->n; i++)
        if (is_unexplained(rivals, &rivals->all[i]))
            return mark_of(rivals, &rivals->all[i]);
    return (struct branch_mark){ .tli = 0 };
}

struct branch_mark rivals_alive(const struct rivals *rivals)
{
    for (size_t i = 0; i < rivals->n; i++)
        if (rivals->all[i].lives)
            return mark_of(rivals, &rivals->all[i]);
    return (struct branch_mark){ .tli = 0 };
}

/* ---- a pass ---- */

static bool is_due(const struct rivals *rivals, size_t at)
{
    return rivals->thorough || at < IN_EVERY_PASS ||
           at - IN_EVERY_PASS == rivals->passes % (rivals->n - IN_EVERY_PASS);
}

static void go_on_at(struct rivals *rivals, size_t at)
{
    while (at < rivals->n && !is_due(rivals, at))
        at++;
    rivals->at = at;
    rivals->asked_successor = rivals->asked_own_history = rivals->asked_current = false;
}

void rivals_begin_pass(struct rivals *rivals, bool thorough, lsn_t position)
{
    rivals->current = position / rivals->segment_size;
    rivals->passes++;
    rivals->thorough = thorough;
    go_on_at(rivals, 0);
}

static enum question next_question(const struct rivals *rivals)
{
    const struct rival *rival = &rivals->all[rivals->at];
    if (rival->branch.tli == 0)
        return ASK_HISTORY;
    if (segments_found(rivals, rival) > 0 && !rival->successor_read && !rivals->asked_successor)
        return ASK_SUCCESSOR;
    bool may_be_restore = !rivals->own_history_read && is_unexplained(rivals, rival);
    return may_be_restore && !rivals->asked_own_history ? ASK_OWN_HISTORY : ASK_SEGMENT;
}

/* Where this member's first timeline with a higher number begins. */
static lsn_t successor_begin(const struct timeline *own, uint32_t tli)
{
    uint32_t i = own->n - 1;
    while (i > 0 && own->entries[i].tli > tli)
        i--;
    return own->entries[i].switch_at;
}

struct fetch_request rivals_next_file(const struct rivals *rivals)
{
    const struct rival *rival = &rivals->all[rivals->at];
    uint64_t size = rivals->segment_size, segment = rival->next + rival->skip;
    lsn_t begin = successor_begin(&rivals->own, rival->tli);
    switch (next_question(rivals)) { /* coverage: there is no other question */
    case ASK_HISTORY:
        return (struct fetch_request){ .file = { rival->tli, WAL_HISTORY } };
    case ASK_OWN_HISTORY:
        return (struct fetch_request){ .file = { rivals->own.tli, WAL_HISTORY } };
    case ASK_SUCCESSOR:
        return (struct fetch_request){ fetch_segment_file(&rivals->own, begin / size, size), true,
                                       begin % size };
    case ASK_SEGMENT:
        break;
    }
    uint64_t from = segment == rival->fork / size ? rival->fork % size : 0;
    return (struct fetch_request){ { rival->tli, segment }, true, from };
}

/* A number that is only reserved has no WAL, and a missing history is asked for again. */
static void handle_history(struct rivals *rivals, const struct timeline *history)
{
    struct rival *rival = &rivals->all[rivals->at];
    const struct branch_mark branch = branch_of_timeline(history, rival->tli);
    if (history->tli == 0) {
        go_on_at(rivals, rivals->at + 1);
    } else if (history->n == 0 || branch_marks_find(&rivals->marks, &branch) != NULL ||
               branch_marks_dismissal(&rivals->marks, history, UINT64_MAX) != NULL) {
        memmove(rival, rival + 1, (--rivals->n - rivals->at) * sizeof(*rival));
        go_on_at(rivals, rivals->at);
    } else {
        set_branch(rivals, rival, branch, timeline_divergence(history, &rivals->own));
    }
}

/* A restore in place is the source's own, and has given up the timelines before it. */
static void handle_own_history(struct rivals *rivals, const struct fetch *fetch)
{
    rivals->asked_own_history = true;
    rivals->own_history_read = fetch->history.tli != 0;
    while (rivals->n > 0 && rivals->all[rivals->n - 1].tli < fetch->restored)
        rivals->n--;
}

/* The segment with the fork may have been cleaned up, although the timeline is ahead of this member. */
static bool asks_for_current(const struct rivals *rivals, const struct rival *rival)
{
    bool due = rivals->thorough || rivals->passes % CURRENT_EVERY_PASSES == 1;
    return due && !rivals->asked_current && segments_found(rivals, rival) == 0 &&
           rivals->current > rival->next;
}

/* Once no commit can explain it any more, only its end matters, and that can be far ahead. */
static void handle_segment(struct rivals *rivals, const struct fetch *fetch, struct mono now)
{
    struct rival *rival = &rivals->all[rivals->at];
    if (fetch_has_data(fetch)) {
        bool strides = is_unexplained(rivals, rival) && rival->skip < UINT16_MAX;
        rival->next += rival->skip + 1;
        rival->skip = strides ? 2 * rival->skip + 1 : 0;
        rival->ends_idle =
            fetch->times.last_commit_ms == 0 && fetch->data_end < rivals->segment_size / 2;
        if (fetch->times.last_commit_ms > rival->last_commit_ms)
            rival->last_commit_ms = fetch->times.last_commit_ms;
    } else if (asks_for_current(rivals, rival)) {
        rivals->asked_current = true;
        rival->skip = rivals->current - rival->next;
    } else if (rival->skip > 0 && segments_found(rivals, rival) > 0) {
        rival->skip = 0;
    } else {
        rival->skip = 0;
        judge(rivals, rival, now);
        go_on_at(rivals, rivals->at + 1);
    }
}

void rivals_handle_fetch(struct rivals *rivals, const struct fetch *fetch, struct mono now)
{
    struct rival *rival = &rivals->all[rivals->at];
    switch (next_question(rivals)) { /* coverage: there is no other question */
    case ASK_HISTORY:
        handle_history(rivals, &fetch->history);
        break;
    case ASK_OWN_HISTORY:
        handle_own_history(rivals, fetch);
        break;
    case ASK_SUCCESSOR:
        rivals->asked_successor = true;
        rival->promoted_ms = fetch->times.promoted_ms;
        rival->successor_read = fetch_has_data(fetch) || rival->promoted_ms != 0;
        break;
    case ASK_SEGMENT:
        handle_segment(rivals, fetch, now);
        break;
    }
}
