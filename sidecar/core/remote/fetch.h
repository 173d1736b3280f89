#pragma once
/* What one run of restore_command has shown, and what follows from it. The command fails alike for
 * a missing file and a missing archive, so only a file that it delivers is evidence. */
#include "base/instant.h"
#include "cluster/archive.h"

struct fetch_request {
    struct wal_file file;
    bool reads_times; /* of the segment's records from this offset on */
    uint64_t times_from;
};

/* If a timeline switch lies inside the segment, the later timeline's file has all of it. */
static inline struct wal_file fetch_segment_file(const struct timeline *timeline, uint64_t segment,
                                                 uint64_t segment_size)
{
    for (size_t i = 0; i < timeline->n; i++)
        if (timeline->entries[i].switch_at >= (segment + 1) * segment_size)
            return (struct wal_file){ .tli = timeline->entries[i].tli, .segment = segment };
    return (struct wal_file){ .tli = timeline->tli, .segment = segment };
}

/* In Unix time, by the clock of the server that wrote the records; 0: there is no such record. */
struct wal_times {
    int64_t last_commit_ms;
    int64_t promoted_ms; /* the first record is that of a standby's promotion */
};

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
    uint64_t data_end;      /* the offset after the last byte that is not zero */
    bool contradicts;       /* this member has the file, and differs in such a byte */
    bool only_archived;     /* this member has no file of that name */
    struct wal_times times; /* if requested. This member's file can show the promotion too */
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
