#include "sidecar/core/remote/branches.h"

#include <string.h>

enum {
    ANCESTORS_MAX = 8,
    IN_EVERY_PASS = 3,
    CURRENT_EVERY_PASSES = 6,
    DISCARDED_BYTES_MAX = 512 << 20, /* more is not read, and counts as unexplained */
    GROWS_MS = 20000,                /* one late segment proves nothing */
};

enum question { ASK_HISTORY, ASK_SEGMENT, ASK_SUCCESSOR, ASK_OWN_HISTORY };

static void set_branch(const struct side_branches *branches, struct side_branch *side,
                       struct branch_mark branch, lsn_t fork)
{
    side->branch = branch;
    side->fork = fork;
    side->next = branch.from / branches->segment_size;
}

void branches_init(struct side_branches *branches, const struct timeline *own,
                   const struct branch_marks *marks, uint64_t segment_size, struct wall now)
{
    *branches = (struct side_branches){
        .own = *own, .marks = *marks, .segment_size = segment_size, .since = now
    };
    if (own->n == 0)
        return;
    uint32_t oldest = own->entries[own->n > ANCESTORS_MAX ? own->n - ANCESTORS_MAX : 0].tli;
    /* A promotion can skip many numbers, which must leave room for the ancestors. */
    size_t skipped = 0, i = own->n;
    for (uint32_t tli = own->tli - 1; i > 0 && tli >= oldest; tli--) {
        if (tli > own->entries[i - 1].tli && skipped++ < SIDE_BRANCHES_MAX - ANCESTORS_MAX) {
            branches->all[branches->n++].tli = tli;
            continue;
        }
        tli = own->entries[--i].tli;
        const struct branch_mark left = branch_left_by(own, tli);
        if (branch_marks_find(marks, &left) != NULL)
            continue;
        branches->all[branches->n].tli = tli;
        set_branch(branches, &branches->all[branches->n++], left, left.from);
    }
    branches->at = branches->n;
}

void branches_recall_successors(struct side_branches *branches, const struct side_branches *earlier)
{
    if (!timeline_contains(&branches->own, &earlier->own, 0))
        return;
    for (struct side_branch *side = branches->all; side < branches->all + branches->n; side++)
        for (const struct side_branch *known = earlier->all; known < earlier->all + earlier->n;
             known++)
            if (known->tli == side->tli) {
                side->successor_read = known->successor_read;
                side->promoted_ms = known->promoted_ms;
            }
}

bool branches_are_current(const struct side_branches *branches, const struct timeline *own,
                          const struct branch_marks *marks)
{
    for (size_t i = 0; i < marks->n; i++) {
        const struct branch_mark *known = branch_marks_find(&branches->marks, &marks->marks[i]);
        if (known == NULL || known->dismissed != marks->marks[i].dismissed)
            return false;
    }
    return marks->n == branches->marks.n && timeline_equal(&branches->own, own);
}

/* ---- the verdict ---- */

static uint64_t segments_found(const struct side_branches *branches, const struct side_branch *side)
{
    return side->next - side->branch.from / branches->segment_size;
}

/* The successor's first segment can come late. Until then, its history shows that it had begun. */
static bool has_late_commit(const struct side_branches *branches, const struct side_branch *side)
{
    int64_t begun_ms = branches->since.ms != 0 ? branches->since.ms + GROWS_MS : 0;
    return side->last_commit_ms > (side->successor_read ? side->promoted_ms : begun_ms);
}

static bool is_unexplained(const struct side_branches *branches, const struct side_branch *side)
{
    return has_late_commit(branches, side) ||
           segments_found(branches, side) > 1 + DISCARDED_BYTES_MAX / branches->segment_size;
}

/* A former primary can take minutes to archive what it had written, which is no growth. */
static void judge(const struct side_branches *branches, struct side_branch *side, struct mono now)
{
    bool arrived = side->end != 0 && side->next > side->end;
    bool all_known = side->successor_read && branches->own_history_read;
    side->end = side->next;
    if (arrived)
        mono_track_since(&side->arrived_at, has_late_commit(branches, side) || side->ends_idle,
                         now);
    side->lives |= (arrived && mono_true_for(side->arrived_at, now, GROWS_MS)) ||
                   (all_known && is_unexplained(branches, side));
}

static struct branch_mark mark_of(const struct side_branches *branches,
                                  const struct side_branch *side)
{
    struct branch_mark mark = side->branch;
    if (has_late_commit(branches, side)) {
        mark.commit_ms = side->last_commit_ms;
        mark.promoted_ms = side->promoted_ms;
    }
    return mark;
}

struct branch_mark branches_unexplained(const struct side_branches *branches)
{
    for (size_t i = 0; i < branches->n; i++)
        if (is_unexplained(branches, &branches->all[i]))
            return mark_of(branches, &branches->all[i]);
    return (struct branch_mark){ .tli = 0 };
}

struct branch_mark branches_alive(const struct side_branches *branches)
{
    for (size_t i = 0; i < branches->n; i++)
        if (branches->all[i].lives)
            return mark_of(branches, &branches->all[i]);
    return (struct branch_mark){ .tli = 0 };
}

/* ---- a pass ---- */

static bool is_due(const struct side_branches *branches, size_t at)
{
    return branches->thorough || at < IN_EVERY_PASS ||
           at - IN_EVERY_PASS == branches->passes % (branches->n - IN_EVERY_PASS);
}

static void go_on_at(struct side_branches *branches, size_t at)
{
    while (at < branches->n && !is_due(branches, at))
        at++;
    branches->at = at;
    branches->asked_successor = branches->asked_own_history = branches->asked_current = false;
}

void branches_begin_pass(struct side_branches *branches, bool thorough, lsn_t position)
{
    branches->current = position / branches->segment_size;
    branches->passes++;
    branches->thorough = thorough;
    go_on_at(branches, 0);
}

static enum question next_question(const struct side_branches *branches)
{
    const struct side_branch *side = &branches->all[branches->at];
    if (side->branch.tli == 0)
        return ASK_HISTORY;
    if (segments_found(branches, side) > 0 && !side->successor_read && !branches->asked_successor)
        return ASK_SUCCESSOR;
    bool may_be_restore = !branches->own_history_read && is_unexplained(branches, side);
    return may_be_restore && !branches->asked_own_history ? ASK_OWN_HISTORY : ASK_SEGMENT;
}

/* Where this member's first timeline with a higher number begins. */
static lsn_t successor_begin(const struct timeline *own, uint32_t tli)
{
    size_t i = own->n - 1;
    while (i > 0 && own->entries[i].tli > tli)
        i--;
    return own->entries[i].switch_at;
}

struct fetch_request branches_next_file(const struct side_branches *branches)
{
    const struct side_branch *side = &branches->all[branches->at];
    uint64_t size = branches->segment_size, segment = side->next + side->skip;
    lsn_t begin = successor_begin(&branches->own, side->tli);
    switch (next_question(branches)) { /* coverage: there is no other question */
    case ASK_HISTORY:
        return (struct fetch_request){ .file = { side->tli, WAL_HISTORY } };
    case ASK_OWN_HISTORY:
        return (struct fetch_request){ .file = { branches->own.tli, WAL_HISTORY } };
    case ASK_SUCCESSOR:
        return (struct fetch_request){ fetch_segment_file(&branches->own, begin / size, size), true,
                                       begin % size };
    case ASK_SEGMENT:
        break;
    }
    uint64_t from = segment == side->fork / size ? side->fork % size : 0;
    return (struct fetch_request){ { side->tli, segment }, true, from };
}

/* A number that is only reserved has no WAL, and a missing history is asked for again. */
static void handle_history(struct side_branches *branches, const struct timeline *history)
{
    struct side_branch *side = &branches->all[branches->at];
    const struct branch_mark branch = branch_of_timeline(history, side->tli);
    if (history->tli == 0) {
        go_on_at(branches, branches->at + 1);
    } else if (history->n == 0 || branch_marks_find(&branches->marks, &branch) != NULL ||
               branch_marks_dismissal(&branches->marks, history, UINT64_MAX) != NULL) {
        memmove(side, side + 1, (--branches->n - branches->at) * sizeof(*side));
        go_on_at(branches, branches->at);
    } else {
        set_branch(branches, side, branch, timeline_divergence(history, &branches->own));
    }
}

/* A restore in place is the source's own, and has given up the timelines before it. */
static void handle_own_history(struct side_branches *branches, const struct fetch *fetch)
{
    branches->asked_own_history = true;
    branches->own_history_read = fetch->history.tli != 0;
    while (branches->n > 0 && branches->all[branches->n - 1].tli < fetch->restored)
        branches->n--;
}

/* The segment with the fork may have been cleaned up, although the timeline is ahead of this member. */
static bool asks_for_current(const struct side_branches *branches, const struct side_branch *side)
{
    bool due = branches->thorough || branches->passes % CURRENT_EVERY_PASSES == 1;
    return due && !branches->asked_current && segments_found(branches, side) == 0 &&
           branches->current > side->next;
}

/* Once no commit can explain it any more, only its end matters, and that can be far ahead. */
static void handle_segment(struct side_branches *branches, const struct fetch *fetch,
                           struct mono now)
{
    struct side_branch *side = &branches->all[branches->at];
    if (fetch_has_data(fetch)) {
        bool strides = is_unexplained(branches, side) && side->skip < UINT16_MAX;
        side->next += side->skip + 1;
        side->skip = strides ? 2 * side->skip + 1 : 0;
        side->ends_idle =
            fetch->times.last_commit_ms == 0 && fetch->data_end < branches->segment_size / 2;
        if (fetch->times.last_commit_ms > side->last_commit_ms)
            side->last_commit_ms = fetch->times.last_commit_ms;
    } else if (asks_for_current(branches, side)) {
        branches->asked_current = true;
        side->skip = branches->current - side->next;
    } else if (side->skip > 0 && segments_found(branches, side) > 0) {
        side->skip = 0;
    } else {
        side->skip = 0;
        judge(branches, side, now);
        go_on_at(branches, branches->at + 1);
    }
}

void branches_handle_fetch(struct side_branches *branches, const struct fetch *fetch,
                           struct mono now)
{
    struct side_branch *side = &branches->all[branches->at];
    switch (next_question(branches)) { /* coverage: there is no other question */
    case ASK_HISTORY:
        handle_history(branches, &fetch->history);
        break;
    case ASK_OWN_HISTORY:
        handle_own_history(branches, fetch);
        break;
    case ASK_SUCCESSOR:
        branches->asked_successor = true;
        side->promoted_ms = fetch->times.promoted_ms;
        side->successor_read = fetch_has_data(fetch) || side->promoted_ms != 0;
        break;
    case ASK_SEGMENT:
        handle_segment(branches, fetch, now);
        break;
    }
}
