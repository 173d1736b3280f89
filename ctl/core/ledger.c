#include "ctl/core/ledger.h"

void ledger_record(struct ledger *ledger, enum commit commit, struct mono now)
{
    int64_t gap_ms = mono_diff(now, ledger->acknowledged_at);
    if (gap_ms > ledger->longest_gap_ms)
        ledger->longest_gap_ms = gap_ms;
    ledger->rows++;
    ledger->counts[commit]++;
    ledger->gap_open = commit != COMMIT_ACKNOWLEDGED;
    if (ledger->gap_open)
        return;
    ledger->unfound[ledger->rows] = true;
    ledger->acknowledged_at = now;
}

void ledger_mark_found(struct ledger *ledger, int64_t first, int64_t last)
{
    for (int64_t row = first > 1 ? first : 1; row <= last && row <= ledger->rows; row++) {
        ledger->found += ledger->unfound[row];
        ledger->unfound[row] = false;
    }
}

int ledger_missing(const struct ledger *ledger)
{
    return ledger->counts[COMMIT_ACKNOWLEDGED] - ledger->found;
}

bool ledger_next_missing(const struct ledger *ledger, int *first, int *last)
{
    *first = *last + 1;
    while (*first <= ledger->rows && !ledger->unfound[*first])
        ++*first;
    *last = *first;
    while (*last < ledger->rows && ledger->unfound[*last + 1])
        ++*last;
    return *first <= ledger->rows;
}

bool ledger_gap_exceeds(const struct ledger *ledger, int64_t max_gap_ms)
{
    return max_gap_ms != 0 && ledger->longest_gap_ms > max_gap_ms;
}

enum drill_status ledger_judge(const struct ledger *ledger, struct drill_terms terms)
{
    if (!terms.checked)
        return DRILL_UNCHECKED;
    bool failed = ledger_missing(ledger) > 0 || ledger->gap_open || ledger->rows == 0 ||
                  terms.switchover_failed || ledger_gap_exceeds(ledger, terms.max_gap_ms);
    return failed ? DRILL_FAILED : DRILL_PASSED;
}
