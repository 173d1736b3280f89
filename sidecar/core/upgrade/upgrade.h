#pragma once
/* A major upgrade is a restart of the primary with pg_upgrade --link in the middle. One etcd
 * transaction commits it, and the standbys are then cloned (U1 to U6). This is its state: how the
 * record advances, and what a member remembers and publishes. */
#include "sidecar/core/effects.h"

enum { UPGRADE_REVERT_MS = 5000 }; /* the answers that allowed a revert count for this long */

/* The local data is of the version that the cluster has left. */
static inline bool upgrade_data_is_superseded(const struct view *view)
{
    return view->pg.system_id != 0 && view->pg.system_id == upgrade_predecessor(&view->dcs.upgrade);
}

/* A clone must come from the leader, because backups may still be of the other version. */
bool upgrade_clones_from_leader(const struct view *view);
/* What is left in <data_dir>.upgrade may be deleted (U5). */
bool upgrade_files_are_obsolete(const struct view *view);
/* The leader stopped its server for an upgrade, and still holds the key. */
bool upgrade_holds_primary(const struct view *view);

/* Returns true, with the new record, if this member has a failure or progress to record. */
bool upgrade_next_record(const struct view *view, struct upgrade *ret_record);

void upgrade_update_memory(struct view *view, enum action running);
void upgrade_note_plan_end(struct view *view, const struct ended *end);
void upgrade_fill_member(const struct view *view, struct member *member);
