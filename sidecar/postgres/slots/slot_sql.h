#pragma once
/* The statements for slot tasks. Each checks its own precondition, because it was planned from a probe that
 * may be a second old. Slot names need no quoting: PostgreSQL allows only [a-z0-9_]. */
#include "base/text.h"
#include "sidecar/postgres/slots/rules/slot_rules.h"

/* Appends the statement for a batch: one task, or several ADVANCE or WAKE tasks. ADOPT's only disconnects the
 * consumer; slot_sql_adopt follows if it returns a row. */
void slot_sql_add(struct text *sql, const struct slot_tasks *tasks, const struct pg_facts *facts);
/* A replication command, which waits until the slot is inactive. */
void slot_sql_adopt(struct text *sql, const char *name);

/* A promotion waits for slot synchronization, which may be waiting for the lost primary. */
extern const char *const slot_sql_end_sync;
