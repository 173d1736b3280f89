#pragma once
/* Looks in a standby cluster's archive for WAL of the timelines that this member has left or has passed
 * over, its branches. The member has followed a promoted copy if one of them is the source's.
 *
 * A failover leaves such WAL too, but it has a signature: the next timeline begins with the promotion of
 * a standby, and every commit that was discarded is older than that. Any other commit is unexplained:
 *
 *   source  1 ---- fork ---- commit 10:00       failover: 2 was promoted at 10:01
 *   source  1 ---- fork ---- commit 10:02       unexplained: 1 and 2 were written at the same time
 *   source  1 ---- fork ---- commit 10:00       unexplained: 2 is the restore of a backup
 *
 * The caller fetches the files, in passes. */
#include "cluster/branches.h"
#include "sidecar/core/remote/fetch.h"

enum { SIDE_BRANCHES_MAX = 32 };

struct side_branch {
    uint32_t tli;
    struct branch_mark branch; /* tli 0: the history of this skipped number is still missing */
    lsn_t fork;                /* where its history and this member's part */
    uint64_t next, skip; /* the segment after the last one found, and how far to look past it */
    uint64_t end;        /* `next` after the last pass; 0: there was none */

    int64_t last_commit_ms; /* 0: none was seen */
    bool ends_idle; /* the last segment that was found has no commit, and was completed early */
    /* The beginning of the timeline that this member has followed instead, and its promotion; 0: none. */
    bool successor_read;
    int64_t promoted_ms;

    struct mono arrived_at; /* a missing segment was first delivered after all; 0: never */
    bool lives;             /* it grows, or all is known of it and it is unexplained */
};

struct side_branches {
    struct timeline own;
    struct branch_marks marks;
    uint64_t segment_size;
    struct wall since; /* `own` existed by then; 0: not known */
    bool own_history_read;

    unsigned passes;
    bool thorough;    /* this pass leaves none out */
    uint64_t current; /* the segment of this member's position */
    size_t at;        /* the one that it has reached */
    bool asked_successor, asked_own_history, asked_current; /* for that one */

    size_t n;
    struct side_branch all[SIDE_BRANCHES_MAX]; /* newest first; none that has a mark */
};

void branches_init(struct side_branches *branches, const struct timeline *own,
                   const struct branch_marks *marks, uint64_t segment_size, struct wall now);
/* Takes over how the successors began, because their first segments may have been cleaned up since. */
void branches_recall_successors(struct side_branches *branches,
                                const struct side_branches *earlier);
/* Were they initialized with these? */
bool branches_are_current(const struct side_branches *branches, const struct timeline *own,
                          const struct branch_marks *marks);

/* Unless it is thorough, a pass covers the newest few, and one of the others in turn. */
void branches_begin_pass(struct side_branches *branches, bool thorough, lsn_t position);
static inline bool branches_pass_is_over(const struct side_branches *branches)
{
    return branches->at >= branches->n;
}
/* Only until the pass is over. */
struct fetch_request branches_next_file(const struct side_branches *branches);
void branches_handle_fetch(struct side_branches *branches, const struct fetch *fetch,
                           struct mono now);

/* Both return the newest such branch. Its tli is 0 if there is none. */
struct branch_mark branches_unexplained(const struct side_branches *branches);
struct branch_mark branches_alive(const struct side_branches *branches);
