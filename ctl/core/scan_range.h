#pragma once
/* Sizes the statements of a table scan by their duration. One page can point to gigabytes of TOAST
 * values, so the unit is a slot: a page's number times PAGE_SLOTS, plus an item's number. A page's
 * last slot stands for all further items. No I/O. */
#include <stdint.h>

enum {
    PAGE_SLOTS = 512,
    SLICE_SLOTS = 8 * PAGE_SLOTS,        /* share one digest, and are read again if it differs */
    RANGE_SLOTS_MAX = 1024 * PAGE_SLOTS, /* bounds the memory for a result */
    RANGE_AIM_MS = 250,
    RANGE_LIMIT_MS = 1000, /* a statement for several slots is canceled then */
};

struct scan_range {
    int64_t first, count; /* the slots of the next statement */
    int64_t stride;       /* the count that suits the rows seen last */
    int64_t stride_max;
};

/* `page_bytes` is the table's average, with TOAST values. */
struct scan_range scan_range_begin(int64_t page_bytes);
void scan_range_advance(struct scan_range *range, int64_t rows, int64_t took_ms);
/* After a failed statement. Returns false if the range is one slot already. */
bool scan_range_shrink(struct scan_range *range);
