#pragma once
/* Compares the rows in a range of pages. Physical copies have each row version at the same ctid
 * with the same xmin, so a table needs no key and no sorting. */
#include "ctl/compare/reader.h"

enum side { SIDE_LEADER, SIDE_STANDBY, N_SIDES };

enum {
    SLICE_PAGES = 8,        /* share one digest, and are read again if it differs */
    RANGE_PAGES_MAX = 1024, /* bounds a statement's duration and the memory for its result */
};

struct page_range {
    const char *table; /* quoted and qualified */
    int64_t first;
    int64_t count; /* a multiple of SLICE_PAGES */
};

struct row_counts {
    int64_t rows; /* on the leader */
    int64_t only_on[N_SIDES];
};

/* Adds to `counts` on success. Errors: as in reader.h, but ERR_SYSTEM only if the other member can
 * read the range. */
enum err_code pages_compare(struct reader readers[N_SIDES], struct page_range range,
                            struct row_counts *counts, struct err *err);
