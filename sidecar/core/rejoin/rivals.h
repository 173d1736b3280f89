#pragma once
/* Looks in a standby cluster's archive for WAL of the timelines that this member has left or has passed
 * over, its rivals. The member has followed a promoted copy if one of them is the source's.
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
#include "sidecar/core/operations/fetch.h"

enum { RIVALS_MAX = 32 };

struct rival {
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

struct rivals {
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
    struct rival all[RIVALS_MAX]; /* newest first; none that has a mark */
};

void rivals_init(struct rivals *rivals, const struct timeline *own,
                 const struct branch_marks *marks, uint64_t segment_size, struct wall now);
/* Takes over how the successors began, because their first segments may have been cleaned up since. */
void rivals_recall_successors(struct rivals *rivals, const struct rivals *earlier);
/* Were they initialized with these? */
bool rivals_are_current(const struct rivals *rivals, const struct timeline *own,
                        const struct branch_marks *marks);

/* Unless it is thorough, a pass covers the newest few, and one of the others in turn. */
void rivals_begin_pass(struct rivals *rivals, bool thorough, lsn_t position);
static inline bool rivals_pass_is_over(const struct rivals *rivals)
{
    return rivals->at >= rivals->n;
}
/* Only until the pass is over. */
struct fetch_request rivals_next_file(const struct rivals *rivals);
void rivals_handle_fetch(struct rivals *rivals, const struct fetch *fetch, struct mono now);

/* Both return the newest such branch. Its tli is 0 if there is none. */
struct branch_mark rivals_unexplained(const struct rivals *rivals);
struct branch_mark rivals_alive(const struct rivals *rivals);
