#pragma once
/* If recovery cannot get a new timeline's file of the fork's segment, it reads the old timeline's,
 * from the archive or pg_wal, and does not stop at the fork (XLogFileReadAnyTLI). After pg_rewind it
 * would replay the changes that were just undone, and the control file would not show that. */
#include "base/err.h"
#include "cluster/timeline.h"
#include "sidecar/postgres/datadir/paths.h"

struct rewound_wal {
    struct timeline history;    /* this member's, from before pg_rewind */
    struct timeline_entry fork; /* as pg_rewind has reported it */
    lsn_t checkpoint;           /* the last before the fork */
    uint64_t segment_size;
};

/* Reads what pg_rewind has copied; the result is valid from the fork on. Blocks. */
enum err_code rewound_wal_read_source_history(const struct pg_paths *paths,
                                              struct timeline_entry fork,
                                              struct timeline *ret_history, struct err *err);

/* Erases this member's WAL past the fork. If the source no longer had the new timeline's file, what
 * remains also gets that name, and stands in for it (wal_segment_is_stand_in). Blocks. */
enum err_code rewound_wal_erase(const struct pg_paths *paths, const struct rewound_wal *rewound,
                                struct err *err);
