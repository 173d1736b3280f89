#include "ctl/core/scan_range.h"

enum {
    FIRST_BYTES = 1 << 20,
    RANGE_BYTES = 8 << 20, /* keeps --rate even */
    SHRINK_FACTOR = 8,
};

static int64_t clamp(int64_t value, int64_t least, int64_t most)
{
    if (value < least)
        return least;
    return value < most ? value : most;
}

/* A range is part of one page, or ends with a page. */
static void set_count(struct scan_range *range, int64_t wanted)
{
    int64_t item = range->first % PAGE_SLOTS;
    range->count = item + wanted < PAGE_SLOTS ? wanted : wanted - (item + wanted) % PAGE_SLOTS;
}

struct scan_range scan_range_begin(int64_t page_bytes)
{
    int64_t slot_bytes = clamp(page_bytes / PAGE_SLOTS, 1, FIRST_BYTES);
    struct scan_range range = {
        .stride = clamp(FIRST_BYTES / slot_bytes, 1, SLICE_SLOTS),
        .stride_max = clamp(RANGE_BYTES / slot_bytes, SLICE_SLOTS, RANGE_SLOTS_MAX),
    };
    set_count(&range, range.stride);
    return range;
}

void scan_range_advance(struct scan_range *range, int64_t rows, int64_t took_ms)
{
    /* The slots behind a page's last row say nothing about the cost of the next page. */
    bool representative = rows > 0 || range->first % PAGE_SLOTS == 0;
    if (took_ms > RANGE_AIM_MS)
        range->stride = clamp(range->stride / 2, 1, range->stride_max);
    else if (took_ms < RANGE_AIM_MS / 2 && representative)
        range->stride = clamp(range->stride * 2, 1, range->stride_max);
    range->first += range->count;
    int64_t item = range->first % PAGE_SLOTS;
    set_count(range, !representative && item != 0 ? PAGE_SLOTS - item : range->stride);
}

bool scan_range_shrink(struct scan_range *range)
{
    if (range->count == 1)
        return false;
    range->stride = clamp(range->count / SHRINK_FACTOR, 1, SLICE_SLOTS);
    set_count(range, range->stride);
    return true;
}
