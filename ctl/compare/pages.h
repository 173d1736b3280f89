#pragma once
/* Compares the rows in a range of pages. Physical copies have each row version at the same ctid
 * with the same xmin, so a table needs no key and no sorting. */
#include "ctl/compare/confine.h"
#include "ctl/core/scan_range.h"

enum side { SIDE_LEADER, SIDE_STANDBY, N_SIDES };

struct page_range {
    const char *table; /* quoted and qualified */
    enum privileges privileges;
    struct scan_range slots;
};

struct row_counts {
    int64_t rows; /* on the leader */
    int64_t only_on[N_SIDES];
};

/* Adds to `counts` on success, and reports how long one reading took. Errors: as in reader.h, but ERR_SYSTEM only if the other member can
 * read the range. */
enum err_code pages_compare(struct reader readers[N_SIDES], struct page_range range,
                            struct row_counts *counts, int64_t *ret_took_ms, struct err *err);
