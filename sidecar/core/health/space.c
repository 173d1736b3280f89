#include "sidecar/core/health/space.h"

enum { LOW_PERCENT = 10, RECOVERED_PERCENT = 12 };

bool space_is_low(struct volume volume, bool was_low)
{
    return volume.free < volume.size / 100 * (was_low ? RECOVERED_PERCENT : LOW_PERCENT);
}

bool space_lacks_inodes(struct volume volume, bool was_low)
{
    return volume.free_inodes < volume.inodes / 100 * (was_low ? RECOVERED_PERCENT : LOW_PERCENT);
}

enum slot_pressure space_slot_pressure(struct volume wal, uint64_t retained, uint64_t kept_anyway)
{
    if (wal.size == 0 || retained <= kept_anyway || retained <= wal.free / 2)
        return SLOT_FINE;
    return retained > wal.free ? SLOT_RELEASE : SLOT_WARN;
}

/* The changed pages are taken to be as large as their WAL. That is only an estimate, so it holds
 * back nothing on a volume that is not low. */
bool space_allows_rewind(struct volume volume, uint64_t wal)
{
    return !space_is_low(volume, false) || volume.free >= space_required(volume, 2 * wal);
}

/* The reserve is bounded by `bytes`, so that a small database can be cloned on a large volume that
 * is mostly used by something else. */
uint64_t space_required(struct volume volume, uint64_t bytes)
{
    uint64_t reserve = volume.size / 100 * LOW_PERCENT;
    return bytes + (reserve < 4 * bytes ? reserve : 4 * bytes);
}
