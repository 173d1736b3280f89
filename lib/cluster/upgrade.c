#include "cluster/upgrade.h"

#include <stdio.h>

#include "base/text.h"

#define PHASE_NAME(name, text) [UPGRADE_##name] = (text),

const char *upgrade_phase_name(enum upgrade_phase phase)
{
    static const char *const names[] = { UPGRADE_PHASES(PHASE_NAME) };
    return names[phase];
}

struct operation upgrade_as_operation(const struct upgrade *upgrade)
{
    static const enum operation_outcome outcomes[] = {
        [UPGRADE_NONE] = OPERATION_LOST,
        [UPGRADE_DONE] = OPERATION_SUCCEEDED,
        [UPGRADE_FAILED] = OPERATION_FAILED,
        [UPGRADE_REVERTED] = OPERATION_CANCELED,
    };
    struct operation operation = { .kind = OPERATION_UPGRADE,
                                   .outcome = outcomes[upgrade->phase],
                                   .requested_at = { upgrade->requested_ms } };
    (void)text_copy(operation.id, sizeof(operation.id), upgrade->id);
    (void)snprintf(operation.target, sizeof(operation.target), "%d", upgrade->to);
    (void)text_copy(operation.phase, sizeof(operation.phase), upgrade_phase_name(upgrade->phase));
    (void)text_copy(operation.reason, sizeof(operation.reason), upgrade->reason);
    return operation;
}
