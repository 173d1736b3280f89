#include "cluster/upgrade.h"

#include <stdio.h>

#include "base/text.h"

#define PHASE_NAME(name, text) [UPGRADE_##name] = (text),

const char *upgrade_phase_name(enum upgrade_phase phase)
{
    static const char *const names[] = { UPGRADE_PHASES(PHASE_NAME) };
    return names[phase];
}

void upgrade_inherit(struct upgrade *request, const struct upgrade *last)
{
    request->restored = last->restored;
    if (!upgrade_is_restore(request))
        return;
    (void)text_copy(request->last_upgrade, LIMIT_NAME, upgrade_last_id(last));
    request->predecessor = last->phase != UPGRADE_REVERTED ? upgrade_predecessor(last) : 0;
    if (request->requested_ms <= last->restored.id) /* the members' clocks can differ */
        request->requested_ms = last->restored.id + 1;
}

static void describe_restore(const struct upgrade *upgrade, struct operation *operation)
{
    const struct restore_request *restore = &upgrade->restore;
    operation->kind = OPERATION_RESTORE;
    (void)text_copy(operation->target, sizeof(operation->target),
                    restore->target[0] != '\0' ? restore->target : restore->kind);
    if (upgrade->phase == UPGRADE_RUNNING)
        (void)text_copy(operation->phase, sizeof(operation->phase), "restoring");
    if (restore->canceled)
        operation->outcome = OPERATION_CANCELED;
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
    if (upgrade_is_restore(upgrade))
        describe_restore(upgrade, &operation);
    return operation;
}
