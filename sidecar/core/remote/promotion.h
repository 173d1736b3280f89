#pragma once
/* A promotion gives up no WAL that is still available, unless an administrator accepts the
 * loss (I2).
 *
 * When standby_cluster is removed from /config, its copy in pgvigil/remote stays in force
 * (policy.promoting). The standby leader stops using that copy, and is promoted, once it has all
 * WAL of the remote, of the archive and of the other members. The copy is deleted when the cluster
 * has a primary. */

#include "cluster/alarm.h"
#include "sidecar/core/decide.h"
#include "sidecar/core/operations/journal.h"
#include "sidecar/core/view/view.h"

/* Called in every cycle before the decision. Updates memory.promotion and drops an --accept-loss
 * request that no longer applies. Returns true if the wait for WAL has just ended. */
bool promotion_update_memory(struct view *view);
/* Returns true once the wait for WAL has ended, so that pgvigil/remote no longer applies here. */
bool promotion_wait_is_over(const struct view *view);
/* Is this standby leader held back from promotion because that member has more WAL? */
bool promotion_waits_for_member(const struct view *view, const char *name);

/* Publishes the timeline of a server that cannot report it, so that a promotion waits for it. */
void promotion_fill_member(const struct view *view, struct member *member);

/* The standby leader has the WAL that the remote had, or the remote is down. */
bool promotion_has_remote_wal(const struct view *view);
/* Makes the standby leader's decision while its promotion waits for WAL. Always returns true. */
bool promotion_decide_wait(const struct view *view, struct decision *decision);

void promotion_raise_alarm(struct alarms *alarms, const struct view *view);

/* Begins a record when standby_cluster has been removed, by whichever tool. */
void promotion_notice(struct journal *journal, const struct view *view);
void promotion_advance(const struct operation_cycle *cycle, struct journal_entry *entry);
/* Consent to a loss holds for this process and this leader key, and expires. */
void promotion_advance_consent(const struct operation_cycle *cycle, struct journal_entry *entry);
