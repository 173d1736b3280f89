#pragma once
/* What one run of restore_command has shown, and what follows from it. The command fails alike for
 * a missing file and a missing archive, so only a file that it delivers is evidence. */
#include "cluster/timeline.h"

enum fetch_outcome {
    FETCH_BROKEN, /* the command timed out, was killed or not executed, or its file is unreadable */
    FETCH_NOTHING, /* the command delivered no file */
    FETCH_SAME,    /* the file equals this member's */
    FETCH_NEW,
    FETCH_SKIPPED, /* the empty history file of a skipped timeline (V3) */
};

struct fetch {
    enum fetch_outcome outcome;
    int status;              /* FETCH_NOTHING: the command's exit status */
    struct timeline history; /* of a history file; tli 0: not parsed. A skipped one has no entry */
    uint32_t restored;       /* the last timeline in it that a restore in place began; 0: none */
    /* Some commands also deliver the partial segments of pg_receivewal, which end in zeros. */
    uint64_t data_end;  /* the offset after the last byte that is not zero */
    bool contradicts;   /* this member has the file, and differs in such a byte */
    bool only_archived; /* this member has no file of that name */
};

static inline bool fetch_has_data(const struct fetch *fetch)
{
    return fetch->data_end > 0;
}

/* Does the segment go on after the shutdown checkpoint that begins at `offset` (V2)? */
static inline bool fetch_passes_checkpoint(const struct fetch *fetch, uint64_t offset)
{
    enum { RECORD = 120, PAGE = 8192, PAGE_HEADER = 24 };
    return fetch->data_end > offset + RECORD + (offset % PAGE + RECORD > PAGE ? PAGE_HEADER : 0);
}
