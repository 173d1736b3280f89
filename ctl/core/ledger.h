#pragma once
/* What a drill's client was told about each numbered row, and the verdict. Its size is fixed. No I/O. */
#include "base/instant.h"

enum {
    DRILL_INTERVAL_MS = 50,
    DRILL_DURATION_MAX_S = 3600,
    LEDGER_ROWS = (DRILL_DURATION_MAX_S + 400) * 1000 / DRILL_INTERVAL_MS, /* with overtime */
};

enum commit { COMMIT_ACKNOWLEDGED, COMMIT_FAILED, COMMIT_UNCERTAIN, N_COMMITS };

/* Start with zeros, and with `acknowledged_at` as the present. */
struct ledger {
    int rows; /* they are numbered from 1 */
    int counts[N_COMMITS];
    int found; /* of the acknowledged ones */
    struct mono acknowledged_at;
    int64_t longest_gap_ms;
    bool gap_open;                 /* the last row was not acknowledged */
    bool unfound[LEDGER_ROWS + 1]; /* acknowledged, and not found so far */
};

/* Records row number `rows + 1`, which must not exceed LEDGER_ROWS. */
void ledger_record(struct ledger *ledger, enum commit commit, struct mono now);
void ledger_mark_found(struct ledger *ledger, int64_t first, int64_t last);
int ledger_missing(const struct ledger *ledger);
/* Finds the next run of missing rows after `*last`. */
bool ledger_next_missing(const struct ledger *ledger, int *first, int *last);

enum drill_status { DRILL_PASSED = 0, DRILL_FAILED = 1, DRILL_UNCHECKED = 4 };

struct drill_terms {
    bool checked; /* the rows were looked up on the primary */
    bool switchover_failed;
    int64_t max_gap_ms; /* 0: any */
};

bool ledger_gap_exceeds(const struct ledger *ledger, int64_t max_gap_ms);
enum drill_status ledger_judge(const struct ledger *ledger, struct drill_terms terms);
