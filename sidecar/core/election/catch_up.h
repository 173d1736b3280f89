#pragma once
/* Before its promotion, a successor streams from a standby that has more WAL, which then follows
 * without a repair (W5). This changes no election, and may fail. */
#include "sidecar/core/decide.h"

/* Clients are waiting, so the two times add up to a second. */
enum { CATCH_UP_ASK_MS = 200, CATCH_UP_MS = 800 };

/* The standby to stream from after acquiring the leader key, or NULL. */
const struct peer *catch_up_source(const struct view *view);
/* Does this member have the WAL of that standby, which reached `seen` when it was chosen? */
bool catch_up_is_done(const struct view *view, const char *source, lsn_t seen);

/* Should the positions be polled already, because the leader has missed a renewal? */
bool catch_up_polls_ahead(const struct view *view);
/* The standby whose last position is not known yet, or NULL. The wait for it is brief. */
const struct peer *catch_up_awaited_peer(const struct view *view);
/* Makes the winner of a leader race wait for that position. */
bool catch_up_decide_wait(const struct view *view, struct decision *decision);

/* Once per cycle. */
void catch_up_update_memory(struct view *view);
