#pragma once
/* Up to which time the archive has every commit. PostgreSQL reports only when a file was archived, which
 * is much later than its content while the archiver catches up. */
#include <stdint.h>

/* At `time_s` the primary was still writing `segment`. */
struct wal_moment {
    uint64_t segment; /* 0: none */
    int64_t time_s;
};

struct archive_clock {
    struct wal_moment writing;
    struct wal_moment oldest, newest; /* of complete segments that are not archived */
    int64_t archived_until_s;         /* 0: not known */
};

/* `unarchived` is the oldest segment that may not be in the archive. */
void archive_clock_update(struct archive_clock *clock, struct wal_moment now, uint64_t unarchived);
