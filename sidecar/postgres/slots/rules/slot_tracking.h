#pragma once
/* Tracks which slots pgvigil manages, and so may drop, and which member slots do not expire. */
#include "sidecar/postgres/slots/rules/slot_rules.h"

/* Writable references to the parts of struct slot_input that tracking updates. */
struct slot_records {
    struct slots *members;
    struct slots *managed;
    struct status *seen;
    struct status *announced;
};

/* Call with newly read `specs`, and those that they replace. */
void slot_tracking_redeclare(struct slot_specs *specs, const struct slot_specs *before);
/* A managed slot that is in another database, although its declaration has not moved away from
 * there, was renamed with it. Adapts such declarations, and returns one of them or NULL. */
const struct slot_spec *slot_tracking_follow_renames(struct slot_specs *specs,
                                                     const struct slot_input *input);

/* Updates `records`. Call in every cycle, between slots_update_members and slot_rules_plan. */
void slot_tracking_update(const struct slot_records *records, const struct slot_input *input);
