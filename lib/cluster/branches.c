#include "cluster/branches.h"

#include <string.h>

struct branch_mark branch_of_timeline(const struct timeline *history, uint32_t tli)
{
    lsn_t begin = timeline_span_of(history, tli).begin;
    return (struct branch_mark){ .tli = tli, .begin = begin, .from = begin };
}

struct branch_mark branch_left_by(const struct timeline *history, uint32_t tli)
{
    const struct timeline_span span = timeline_span_of(history, tli);
    return (struct branch_mark){ .tli = tli, .begin = span.begin, .from = span.end };
}

struct branch_mark branch_beyond(const struct timeline *other, const struct timeline *own)
{
    for (uint32_t i = 1; i < other->n; i++) {
        const struct branch_mark branch = branch_of_timeline(other, other->entries[i].tli);
        const struct timeline_span span = timeline_span_of(own, branch.tli);
        if (span.end == LSN_NONE || (span.begin != LSN_NONE && span.begin != branch.begin))
            return branch;
    }
    return branch_of_timeline(other, other->tli);
}

bool branch_equal(const struct branch_mark *a, const struct branch_mark *b)
{
    return a->tli == b->tli && a->begin == b->begin && a->from == b->from;
}

const struct branch_mark *branch_marks_find(const struct branch_marks *all,
                                            const struct branch_mark *branch)
{
    for (size_t i = 0; i < all->n; i++)
        if (branch_equal(&all->marks[i], branch))
            return &all->marks[i];
    return NULL;
}

const struct branch_mark *branch_marks_dismissal(const struct branch_marks *all,
                                                 const struct timeline *history, lsn_t end)
{
    for (size_t i = 0; i < all->n; i++) {
        const struct branch_mark *mark = &all->marks[i];
        const struct timeline_span span = timeline_span_of(history, mark->tli);
        if (mark->dismissed && span.begin == mark->begin && span.end > mark->from &&
            end > mark->from)
            return mark;
    }
    return NULL;
}

static void remove_mark(struct branch_marks *all, size_t at)
{
    all->n--;
    memmove(&all->marks[at], &all->marks[at + 1], (all->n - at) * sizeof(all->marks[0]));
}

void branch_marks_put(struct branch_marks *all, struct branch_mark mark)
{
    const struct branch_mark *former = branch_marks_find(all, &mark);
    if (former != NULL || all->n == BRANCH_MARKS_MAX)
        remove_mark(all, former != NULL ? (size_t)(former - all->marks) : 0);
    all->marks[all->n++] = mark;
}

bool branch_marks_undo(struct branch_marks *all, uint32_t tli)
{
    size_t before = all->n;
    for (size_t i = all->n; i-- > 0;)
        if (all->marks[i].dismissed && all->marks[i].tli == tli)
            remove_mark(all, i);
    return all->n < before;
}
