#include "sidecar/core/upkeep/archive_clock.h"

static void advance_if_archived(struct archive_clock *clock, struct wal_moment *moment,
                                uint64_t unarchived)
{
    if (moment->segment == 0 || moment->segment >= unarchived)
        return;
    clock->archived_until_s = moment->time_s;
    moment->segment = 0;
}

void archive_clock_update(struct archive_clock *clock, struct wal_moment now, uint64_t unarchived)
{
    if (now.segment != clock->writing.segment)
        clock->newest = clock->writing;
    clock->writing = now;
    advance_if_archived(clock, &clock->oldest, unarchived);
    advance_if_archived(clock, &clock->newest, unarchived);
    if (clock->oldest.segment == 0)
        clock->oldest = clock->newest;
}
