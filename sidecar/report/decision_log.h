#pragma once
/* Logs each new decision once, and counts how often each rule applied. */
#include <stdint.h>

#include "sidecar/core/machine.h"

struct decision_log;

struct decision_log *decision_log_new(void);
struct decision_log *decision_log_free(struct decision_log *log);
/* Called after each decision. */
void decision_log_add(struct decision_log *log, const struct machine *machine);
/* One counter for each rule, indexed as for decide_rule_name(); borrowed. */
const uint64_t *decision_log_counts(const struct decision_log *log);
