#pragma once
/* Logs each new decision once, and counts how often each rule applied. */
#include <stdint.h>

#include "sidecar/core/machine.h"

/* Initially zero. */
struct decision_log {
    char last_rule[LIMIT_NAME];
    char last_reason[LIMIT_REASON];
    bool last_logged; /* false: the decision was deferred behind the running plan */
    uint64_t rule_counts[DECIDE_RULES_MAX]; /* indexed as for decide_rule_name() */
};

/* Counts the state machine's latest decision, and logs it if it is new. */
void decision_log_add(struct decision_log *log, const struct machine *machine);
