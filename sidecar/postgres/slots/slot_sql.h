#pragma once
/* The statements for slot tasks. Each checks its own precondition, because it was planned from a
 * probe that may be a second old. Slot names need no quoting: PostgreSQL allows only [a-z0-9_]. */
#include "base/text.h"
#include "sidecar/postgres/slots/rules/slot_rules.h"

/* Appends the statement for a batch: one task, or several SLOT_ADVANCE or SLOT_WAKE_SYNC tasks. The
 * statement for SLOT_ENABLE_FAILOVER only disconnects the consumer; run slot_sql_enable_failover()
 * next if it returns a row. */
void slot_sql_add_batch(struct text *sql, const struct slot_tasks *tasks,
                        const struct pg_facts *facts);
/* Appends the replication command that enables `failover`. It waits until the slot is inactive. */
void slot_sql_enable_failover(struct text *sql, const char *name);

/* SQL that terminates slot synchronization, which delays a promotion if the primary is lost. */
extern const char *const slot_sql_stop_sync;

/* These run in the slot's database. The first drops a standby's own slot, but keeps a spare. The
 * second drops the spare, and restores the slot from it first unless that has been replaced. */
void slot_sql_replace_by_spare(struct text *sql, const char *name);
void slot_sql_settle_spare(struct text *sql, const char *name);

/* False for the slot of a synchronous standby, whose position must be one that it has confirmed (S13). */
bool slot_may_reserve_wal(const char *slot, const struct pg_facts *facts);
