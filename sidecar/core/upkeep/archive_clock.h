#pragma once
/* Tracks the time up to which every commit is in the WAL archive. PostgreSQL reports only when a
 * file was archived, which is long after the file was written if the archiver is behind. */
#include <stdint.h>

/* At `time_s` the primary was still writing `segment`. */
struct wal_moment {
    uint64_t segment; /* 0: none */
    int64_t time_s;
};

struct archive_clock {
    struct wal_moment writing;
    struct wal_moment oldest, newest; /* complete segments that are not archived yet */
    int64_t archived_until_s;         /* 0: not known */
};

/* Advances archived_until_s. `unarchived` is the oldest segment that may not be archived yet. */
void archive_clock_update(struct archive_clock *clock, struct wal_moment now, uint64_t unarchived);
