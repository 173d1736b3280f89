#pragma once
/* I2: a promotion gives up no WAL that can still be had, unless an administrator accepts the loss.
 *
 * When standby_cluster is removed from /config, its copy in pgvigil/remote stays in force (policy.promoting).
 * The standby leader stops using that copy, and is promoted, once it has all WAL of the remote, of the archive
 * and of the other members. The copy is deleted when the cluster has a primary. */
#include <stdbool.h>

#include "cluster/alarm.h"
#include "sidecar/core/decide.h"
#include "sidecar/core/view.h"

/* In every cycle before the decision: updates memory.promotion and orders.accept_loss. True: the wait has just
 * ended. */
bool promotion_observe(struct view *view);
/* This member no longer applies pgvigil/remote. */
bool promotion_is_cleared(const struct view *view);
/* The cluster has a running primary. */
bool promotion_is_done(const struct view *view);
/* This member is about to be promoted, so orders.accept_loss applies to it. */
bool promotion_is_pending(const struct view *view);

/* The standby leader has the WAL that the remote had, or the remote is down. */
bool promotion_has_remote_wal(const struct view *view);
/* Its decision while it waits. */
bool promotion_wait(const struct view *view, struct decision *decision);

/* Neither the race nor a promotion begins while a restore_command that is needed is left out of the running
 * configuration. False: it is not. */
bool promotion_await_archive(const struct view *view, struct decision *decision);

void promotion_alarm(struct alarms *alarms, const struct view *view);
