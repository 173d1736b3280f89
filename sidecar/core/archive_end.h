#pragma once
/* I2: finds out whether a WAL archive has anything beyond a position, with nothing but its restore_command.
 *
 * That command reports a missing file and a failure in the same way. The end of the archive is therefore
 * accepted only if the next segment, the one after it and the next timeline's history are missing, the segments
 * with the same exit status; if a segment that precedes them can be fetched; and if the next segment is still
 * missing after that. */
#include <stdbool.h>
#include <stdint.h>

#include "cluster/archive.h"
#include "cluster/lsn.h"
#include "cluster/timeline.h"
#include "sidecar/core/view_drain.h"

enum fetch_outcome {
    FETCH_BROKEN,  /* timed out, was killed or could not be executed */
    FETCH_NOTHING, /* the command delivered no file */
    FETCH_SAME,    /* the file equals the one in pg_wal */
    FETCH_NEW,
};

struct fetch {
    enum fetch_outcome outcome;
    int status;                 /* FETCH_NOTHING: the command's exit status */
    struct timeline_entry fork; /* of a history file: its last line; tli 0: not understood */
};

enum archive_stage {
    STAGE_CURRENT,
    STAGE_NEXT,
    STAGE_BEYOND,
    STAGE_HISTORY,
    STAGE_CHILD,
    STAGE_CONTROL,
    STAGE_AGAIN,
};

struct archive_end {
    struct timeline timeline;
    lsn_t position;
    uint64_t segment_size;
    bool
        vouched; /* the remote has confirmed the position, so an archive without known files is no obstacle */
    bool streams; /* the unused end of a streamed segment may differ from the archived one */

    enum archive_stage stage;
    uint64_t missing; /* the first segment that the archive lacks */
    int status;       /* the exit status for it */
    unsigned tried;   /* files of this stage */
};

/* `search` has its first five fields set and the others zero. Returns the name of the file to fetch now. */
const char *archive_end_file(const struct archive_end *search, char ret_name[WAL_NAME_MAX]);
/* Takes the result of that fetch. ARCHIVE_UNCHECKED: fetch the next file. */
enum archive_verdict archive_end_step(struct archive_end *search, const struct fetch *fetch);
