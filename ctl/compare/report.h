#pragma once
/* Prints the outcomes as they arrive, so that memory does not grow with the number of tables. */
#include "base/instant.h"
#include "ctl/compare/scan.h"

enum { COMPARE_DIFFERENT = 3, COMPARE_INCOMPLETE = 4 }; /* exit statuses */

struct place {
    const char *member;
    const char *database; /* NULL: the whole member */
    const char *table;    /* NULL: the whole database */
};

struct report {
    bool json, quiet;
    const char *leader;
    int64_t totals[N_VERDICTS];
    int64_t bytes;
    struct mono progress_at;
};

void report_begin(struct report *report);
void report_outcome(struct report *report, struct place place, const struct outcome *outcome);
/* Writes a line to standard error every few seconds. */
void report_progress(struct report *report, struct place place, int64_t bytes, int percent);
/* `error` is why the comparison stopped, or "". Returns the exit status. */
int report_end(const struct report *report, const char *error);
