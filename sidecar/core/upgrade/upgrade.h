#pragma once
/* A major upgrade is a restart of the primary with pg_upgrade --link in the middle. One etcd
 * transaction commits it, and the standbys are then cloned (U1 to U6). This is its state: how the
 * record advances, and what a member remembers and publishes.
 *
 * A restore in place has pgvigil-restore in the middle instead (T1 to T3). */
#include "sidecar/core/effects.h"
#include "sidecar/core/view/superseded.h"

enum { UPGRADE_REVERT_MS = 5000 }; /* the answers that allowed a revert count for this long */

/* A restore must begin a later timeline than this (V3). */
uint32_t restore_used_timeline(const struct view *view);
/* This member is to run a restore although it does not lead. */
bool restore_runs_here_without_key(const struct view *view);
/* A clone must come from the leader, because backups may still be of the other version or history. */
bool upgrade_clones_from_leader(const struct view *view);
/* What is left in <data_dir>.upgrade may be deleted (U5). */
bool upgrade_files_are_obsolete(const struct view *view);
/* The leader stopped its server for an upgrade, and still holds the key. */
bool upgrade_holds_primary(const struct view *view);

/* Returns true, with the new record, if this member has a failure or progress to record. */
bool upgrade_next_record(const struct view *view, struct upgrade *ret_record);

void upgrade_update_memory(struct view *view, enum action running);
void upgrade_note_plan_end(struct view *view, const struct ended *end);
void upgrade_fill_member(const struct view *view, enum action running, struct member *member);
/* Says why pg_upgrade or the recovery of a restore was given up while it ran. */
void upgrade_explain_abort(const struct view *view, struct err *err);
