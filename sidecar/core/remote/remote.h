#pragma once
/*
 * Standby clusters (docs/replication/standby-clusters.md): the leader stays in recovery and follows
 * a server or an archive outside the cluster, called the remote.
 */

#include "sidecar/core/view/cluster_kind.h"
#include "sidecar/core/view/view.h"

/* The shutdown of a demoted primary waits this long for its WAL senders and its archiver (R1). */
enum { REMOTE_DEMOTION_MS = 300000 };
enum { REMOTE_REACH_MS = 30000 }; /* libpq may try several hosts, 5 s each */

bool is_remote_primary_name(const char *name);
/*
 * This member gets its WAL and its data from the remote: no other member leads the standby cluster.
 */
bool remote_is_wal_source(const struct view *view);
/* This member is the standby leader, and its server answers. */
bool is_running_standby_leader(const struct view *view);
/* Can this standby cluster member do without a fencing deadline? It can while its server is no
 * primary and has no deadline yet, because a promotion requires one (R2). */
bool standby_cluster_needs_no_deadline(const struct view *view);
/* May this standby leader's server keep running when it gives up the leader key (R2)? */
bool standby_leader_is_unfenced(const struct view *view);
/* A primary is shutting down because the cluster was demoted. */
bool cluster_demotion_in_progress(const struct view *view);
/* Does a server with this history and position have other WAL than `own` under the same timeline
 * number? `own_end` is where this member's WAL was known to end before the server was asked. */
bool remote_is_foreign(const struct timeline *history, lsn_t position, bool primary,
                       const struct timeline *own, lsn_t own_end);
/* That end: a standby's last record, or a stopped primary's checkpoint. */
lsn_t remote_own_end(const struct view *view);
/* A demoted primary's start waits a moment for the remote's history, because a foreign stream would
 * overwrite its last WAL. */
bool remote_is_awaited_after_demotion(const struct view *view);
/* This member should stream from the remote, and its server cannot start or stream, or is held. */
bool cannot_follow_remote(const struct view *view);
/* This member follows the remote, and its start may never finish: a diverged standby gets no WAL that
 * would let it open, and the remote's WAL can have overwritten its checkpoint record. */
bool remote_start_is_slow(const struct view *view);
/* Either holds or the remote is foreign, so it must be asked for its timeline history. */
bool remote_history_is_needed(const struct view *view);
/* The remote has a different timeline with the local one's number, so only a clone can follow it. */
bool remote_reuses_timeline_number(const struct view *view);
/* This member and the standby leader have diverged, so the remote must be asked which one fits. */
bool remote_must_confirm_leader(const struct view *view);
/* Is there a host or a replica method to copy the remote from? `basebackup`: use no other method. */
bool remote_can_be_copied(const struct view *view, bool basebackup);
/* The same, and the cluster is not being promoted, unless that waits for the copy (conflict.h). */
bool remote_is_usable(const struct view *view, bool basebackup);
/* Why this member's data must not be rewound or replaced from the remote, or NULL (I2). */
const char *remote_repair_objection(const struct view *view);
/* Is a reinit pending that may copy the remote? One that was requested under another leader asked
 * for that leader's data, and this member may by now have the last copy (I2). */
bool remote_reinit_is_due(const struct view *view);
/* A new standby cluster is being initialized from this member's existing data. Nothing is promoted,
 * so the check for a replaced etcd does not apply (S6). */
bool initializes_standby_cluster(const struct view *view);
