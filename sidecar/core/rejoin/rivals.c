#include "sidecar/core/rejoin/rivals.h"

#include <string.h>

enum {
    ANCESTORS_MAX = 8,
    IN_EVERY_PASS = 3,
    DISCARDED_SEGMENTS_MAX = 32, /* more are not read one by one, and count as unexplained */
    GROWS_MS = 20000,            /* one late segment proves nothing */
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
                 const struct branch_marks *marks, uint64_t segment_size)
{
    *rivals = (struct rivals){ .own = *own, .marks = *marks, .segment_size = segment_size };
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

static bool is_unexplained(const struct rivals *rivals, const struct rival *rival)
{
    uint64_t first = rival->branch.from / rivals->segment_size;
    return rival->last_commit_us > rival->promoted_us ||
           rival->next > first + DISCARDED_SEGMENTS_MAX;
}

/* A former primary can take minutes to archive what it had written. Its commits show that. */
static void judge_growth(const struct rivals *rivals, struct rival *rival, struct mono now)
{
    bool arrived = rival->end != 0 && rival->next > rival->end;
    bool is_backlog = rival->ends_with_commit && !is_unexplained(rivals, rival);
    rival->end = rival->next;
    if (!arrived)
        return;
    mono_track_since(&rival->arrived_at, !is_backlog, now);
    rival->grows = mono_true_for(rival->arrived_at, now, GROWS_MS);
}

struct branch_mark rivals_unexplained(const struct rivals *rivals)
{
    for (size_t i = 0; i < rivals->n; i++)
        if (is_unexplained(rivals, &rivals->all[i]))
            return rivals->all[i].branch;
    return (struct branch_mark){ .tli = 0 };
}

struct branch_mark rivals_growing(const struct rivals *rivals)
{
    for (size_t i = 0; i < rivals->n; i++)
        if (rivals->all[i].grows)
            return rivals->all[i].branch;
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
    rivals->asked_successor = rivals->asked_own_history = false;
}

void rivals_begin_pass(struct rivals *rivals, bool thorough)
{
    rivals->passes++;
    rivals->thorough = thorough;
    go_on_at(rivals, 0);
}

static enum question next_question(const struct rivals *rivals)
{
    const struct rival *rival = &rivals->all[rivals->at];
    if (rival->branch.tli == 0)
        return ASK_HISTORY;
    if (rival->last_commit_us != 0 && !rival->successor_read && !rivals->asked_successor)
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

/* Once no commit can explain it any more, only its end matters, and that can be far ahead. */
static void handle_segment(struct rivals *rivals, const struct fetch *fetch, struct mono now)
{
    struct rival *rival = &rivals->all[rivals->at];
    if (fetch_has_data(fetch)) {
        bool strides = is_unexplained(rivals, rival) && rival->skip < UINT16_MAX;
        rival->next += rival->skip + 1;
        rival->skip = strides ? 2 * rival->skip + 1 : 0;
        rival->ends_with_commit = fetch->times.last_commit_us != 0;
        if (fetch->times.last_commit_us > rival->last_commit_us)
            rival->last_commit_us = fetch->times.last_commit_us;
    } else if (rival->skip > 0) {
        rival->skip = 0;
    } else {
        judge_growth(rivals, rival, now);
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
        rival->promoted_us = fetch->times.promoted_us;
        rival->successor_read = fetch_has_data(fetch) || rival->promoted_us != 0;
        break;
    case ASK_SEGMENT:
        handle_segment(rivals, fetch, now);
        break;
    }
}
