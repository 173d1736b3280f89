#pragma once
/* Tracks which slots pgvigil manages, and so may drop, and which member slots do not expire. */
#include "sidecar/postgres/slots/rules/slot_rules.h"

/* Writable references to the parts of struct slot_input that tracking updates. */
struct slot_records {
    struct slots *members;
    struct slots *managed;
    struct status *seen;
};

/* Updates `records`. Call in every cycle, between slots_update_members and slot_rules_plan. */
void slot_tracking_update(const struct slot_records *records, const struct slot_input *input);
