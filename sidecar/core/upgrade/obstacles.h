#pragma once
/* What stands in the way of a major upgrade. The rehearsal judges the databases; this judges the
 * cluster, at the request and again until the primary is stopped. Likewise for a restore in place,
 * whose target pgvigil-restore judges. */
#include "sidecar/core/view/view.h"

enum upgrade_verdict {
    UPGRADE_POSSIBLE,
    UPGRADE_UNANSWERED, /* a member has not answered the survey */
    UPGRADE_NOT_YET,    /* the obstacle usually passes by itself */
    UPGRADE_REFUSED,
};

/* Unless the upgrade is possible, `ret_why` gets the obstacle and its remedy. */
enum upgrade_verdict upgrade_judge(const struct view *view, const struct upgrade *request,
                                   char ret_why[LIMIT_REASON]);
/* No primary can be running, by the evidence that the leader race needs (L6, L7, L8). */
bool restore_may_commit_without_key(const struct view *view, char ret_why[LIMIT_REASON]);
/* Why the cluster cannot return to the old version now (U6), or NULL. */
const char *upgrade_revert_objection(const struct view *view);
/* The original data's timeline, for a restore that leaves the timeline `left` (0: not known yet).
 * Returns 0 if that restore is the first. An undo does not count while neither this member nor the
 * archive has its data, or a try would become the original. */
uint32_t restore_original_timeline(const struct view *view, uint32_t left);
/* The same for a first try. If the archive lacks an undo's timeline, `left` can be a try's. */
uint32_t restore_new_original_timeline(const struct view *view, uint32_t left);
/* There is a restore to undo, and no other member keeps its original data. */
bool restore_may_undo_here(const struct view *view, char ret_why[LIMIT_REASON]);
/* A member that has a kept directory in the place of its data directory, or NULL. */
const char *restore_find_moved_back(const struct view *view);
/* The obstacle and its remedy, to follow a member's name. */
const char *upgrade_finding_text(enum upgrade_finding finding);
