#pragma once
/* Gives the rows of pg_stat_replication their member (S11) and timeline (S10). A standby that is past the fork asks
 * for its old timeline again and again. PostgreSQL shows it as streaming, and takes the position in
 * its replies for one of the current timeline. */
#include "sidecar/core/view/view.h"

/* Adds a row. The view has one for each name, which is that of the sender with the member's slot if
 * there is one. `active` is false while a sender waits for a command, as it does before it takes a slot. */
void senders_add(struct pg_view *pg, struct walsender sender, bool active);

/* Call once on each new set of rows, when pg->timeline is known. Afterwards `streaming` means that
 * the standby receives this server's own timeline, and no row has another timeline's positions. */
void senders_apply_timeline(struct pg_view *pg);

/* Is this streaming standby known to replay what it receives? One that restarts past the fork can
 * receive the new timeline, and wait for ever at a position of the old one. */
bool sender_replays_timeline(const struct view *view, const struct walsender *sender,
                             const struct peer *peer);
