#pragma once
/* What a standby cluster has learned about the timelines in its archive: the key pgvigil/branches.
 *
 * A branch is the WAL of one timeline from a position on, with every timeline that descends from it.
 * It is identified by content, because the source can use a number again once the files are deleted. */
#include "base/fields.h"
#include "cluster/timeline.h"

enum { BRANCH_MARKS_MAX = 64 };

#define BRANCH_MARK_FIELDS(FIELD, TEXT, LIST)                                                      \
    FIELD(uint32_t, tli) /* 0: none */                                                             \
    FIELD(lsn_t, begin)  /* where that timeline begins; LSN_NONE for the first */                  \
    /* `begin` for a whole timeline, or else the fork at which the cluster left it */              \
    FIELD(lsn_t, from)                                                                             \
    /* it is not the source's. Otherwise the cluster has left it, and it goes on */                \
    FIELD(bool, dismissed)                                                                         \
    /* If it has WAL that no failover explains, in Unix time: its last commit, and the */          \
    /* promotion that began the timeline that was followed instead. 0: there is none. */           \
    FIELD(int64_t, commit_ms)                                                                      \
    FIELD(int64_t, promoted_ms)
struct branch_mark {
    STRUCT_MEMBERS(BRANCH_MARK_FIELDS)
};

#define BRANCH_MARKS_FIELDS(FIELD, TEXT, LIST)                                                     \
    LIST(struct branch_mark, marks, BRANCH_MARKS_MAX, n) /* oldest first */
struct branch_marks {
    STRUCT_MEMBERS(BRANCH_MARKS_FIELDS)
};

/* All of timeline `tli`, which must be in `history`. */
struct branch_mark branch_of_timeline(const struct timeline *history, uint32_t tli);
/* What follows on that timeline after `history` has left it. */
struct branch_mark branch_left_by(const struct timeline *history, uint32_t tli);
/* The first timeline of `other` that `own` does not have. */
struct branch_mark branch_beyond(const struct timeline *other, const struct timeline *own);
bool branch_equal(const struct branch_mark *a, const struct branch_mark *b);

const struct branch_mark *branch_marks_find(const struct branch_marks *all,
                                            const struct branch_mark *branch);
/* Returns the dismissed branch of which `history` has WAL before `end`, or NULL. */
const struct branch_mark *branch_marks_dismissal(const struct branch_marks *all,
                                                 const struct timeline *history, lsn_t end);
/* Adds the mark or replaces that of its branch. If the list is full, the oldest makes room. */
void branch_marks_put(struct branch_marks *all, struct branch_mark mark);
/* Removes the dismissals of timeline `tli`. Returns false if there is none. */
bool branch_marks_undo(struct branch_marks *all, uint32_t tli);
