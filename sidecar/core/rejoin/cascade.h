#pragma once
/* Chooses the member that a standby streams from, according to the tags `replicatefrom` and
 * `nostream` (docs/replication/standbys.md). Results point into the view. Timelines are always
 * compared with the leader's, and pg_rewind always uses the leader. */

#include "sidecar/core/view/view.h"

/* The upstream of `name`, which is this member or a peer, according to the member keys: its
 * `replicatefrom` if that standby can supply the leader's WAL, or else the leader. "" if `name` is
 * the leader or is tagged nostream, or if there is no leader. */
const char *cascade_upstream(const struct view *view, const char *name);

/* Is the leader the upstream of `name`? Only such a member may be a synchronous standby. */
bool cascade_streams_from_leader(const struct view *view, const char *name);

/* Returns the member that this member's primary_conninfo should name now, or "" for none. It
 * differs from cascade_upstream while /sync names this member, and for a while after the upstream
 * has failed. */
const char *cascade_own_upstream(const struct view *view);

/* Called in every cycle before the decision: updates view->memory.cascade. */
void cascade_update_memory(struct view *view);
