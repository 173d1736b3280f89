#pragma once
/* Compares one table between the leader and a standby, range by range. A range that fails is
 * repeated, and so is the whole table if it was rewritten meanwhile. */
#include "ctl/compare/pages.h"

enum verdict {
    VERDICT_EQUAL,
    VERDICT_DIFFERENT,
    VERDICT_NOT_CHECKED,
    VERDICT_NO_COPY, /* not checked, because it has no replicated rows */
    N_VERDICTS,
};

struct outcome {
    enum verdict verdict;
    struct row_counts counts;
    char reason[ERR_TEXT_MAX];
};

/* Called after each range with the bytes that it covers, and the table's share before it.
 * Returns false to stop the scan. */
typedef bool scan_progress_fn(void *arg, int64_t bytes, int percent);

struct outcome scan_table(struct reader readers[N_SIDES], const char *oid,
                          scan_progress_fn *progress, void *arg);
struct outcome outcome_of(enum verdict verdict, const char *reason);
