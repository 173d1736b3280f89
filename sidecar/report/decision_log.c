#include "sidecar/report/decision_log.h"

#include <string.h>

#include "base/log.h"
#include "base/text.h"
#include "sidecar/core/upgrade/log_names.h"

void decision_log_add(struct decision_log *log, const struct machine *machine)
{
    const struct decision *decision = &machine->decision;
    for (size_t i = 0; decide_rule_name(i) != NULL; i++)
        if (decide_rule_name(i) == decision->rule)
            log->rule_counts[i]++;
    bool same_rule = strcmp(log->last_rule, decision->rule) == 0;
    /* A decision that must wait for the running plan is logged at INFO level only after that
     * plan. */
    bool waits = machine_defers_decision(machine);
    bool due = !log->last_logged && !waits;
    if (same_rule && strcmp(log->last_reason, decision->reason) == 0 && !due)
        return;
    bool same_message =
        same_rule && !due && text_equal_ignoring_numbers(log->last_reason, decision->reason);
    (void)text_copy(log->last_reason, sizeof(log->last_reason), decision->reason);
    log->last_logged = !waits;
    bool quiet = waits || (same_message && decision->action == ACT_WAIT);
    const struct log_fields fields = { .rule = decision->rule,
                                       .action = action_name_in(machine->view, decision->action) };
    log_with(quiet ? LOG_LEVEL_DEBUG : LOG_LEVEL_INFO, fields, "%s: %s (action: %s)", fields.rule,
             decision->reason, fields.action);
    (void)text_copy(log->last_rule, sizeof(log->last_rule), decision->rule);
}
