#pragma once
/* Finds out whether a WAL archive has WAL beyond a position, using only restore_command (I2).
 *
 * That command reports a missing file and a failure in the same way. The end of the archive is
 * therefore accepted only if all of these hold: the next segment and the one after it are missing,
 * with the same exit status; the next timelines' history files are missing; an earlier segment can
 * be fetched; and the next segment is still missing after that.
 *
 * It also looks for commits that no failover explains on the timelines that the standby has left or passed
 * over (core/remote/branches.h), before and after that earlier segment. If it finds any, it ends in
 * STAGE_BRANCHES with ARCHIVE_HAS_MORE. */
#include <stdint.h>

#include "cluster/archive.h"
#include "cluster/branches.h"
#include "cluster/lsn.h"
#include "cluster/timeline.h"
#include "sidecar/core/remote/branches.h"
#include "sidecar/core/remote/fetch.h"
#include "sidecar/core/view/view_drain.h"

enum archive_stage {
    STAGE_CURRENT,
    STAGE_NEXT,
    STAGE_AFTER_NEXT,
    STAGE_HISTORY,
    STAGE_CHILD_TIMELINE,
    STAGE_BRANCHES,
    STAGE_EARLIER_SEGMENT,
    STAGE_RECHECK,
};

struct archive_end {
    struct timeline timeline;
    lsn_t position;
    uint64_t segment_size;
    /* The remote server has confirmed the position, so it is acceptable that the archive delivers
     * no earlier segment. */
    bool remote_confirmed;
    /* This standby streams, so the unused end of its current segment may differ from the archived
     * file. */
    bool streams;
    struct branch_marks marks;
    const struct side_branches *surveyed; /* what was read before the promotion, or NULL */

    enum archive_stage stage;
    uint64_t missing;              /* the first segment that the archive lacks */
    int status;                    /* the exit status of restore_command for that segment */
    unsigned absent;               /* the number of history files that the archive lacks */
    unsigned tried;                /* the number of files tried in this stage */
    bool after_skipped;            /* the last history file was empty, so a later timeline exists */
    bool delivers;                 /* an earlier segment has been fetched */
    struct side_branches branches; /* from STAGE_BRANCHES on */
};

/* Returns the file to fetch next. To begin a search, set the first seven fields of
 * `search` and zero the others. */
struct fetch_request archive_end_next_file(const struct archive_end *search);
/* Advances the search by one result of restore_command. ARCHIVE_UNCHECKED: fetch another file. */
enum archive_verdict archive_end_handle_fetch(struct archive_end *search,
                                              const struct fetch *fetch);
