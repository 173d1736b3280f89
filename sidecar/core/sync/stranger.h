#pragma once
/* A *stranger* is a replication client that has a member's name and is not that member. PostgreSQL
 * takes its replies for the member's (S11). A member is known by its slot, and by its own report. */
#include "cluster/alarm.h"
#include "sidecar/core/view/view.h"

/* What the primary remembers about the clients with one member's name. It starts zeroed. */
struct stranger_watch {
    struct mono since; /* as in struct peer */
    /* This WAL sender has the member's slot, although the member reports that it does not stream. */
    int denied_pid;
    struct mono denied_since;
    lsn_t denied_flush; /* what it had confirmed then */
    lsn_t last_flush;
    /* The address of a stranger that had the slot, until the member reports that it streams. */
    char exposed[LIMIT_NAME];
};

/* Called in every cycle of a primary. Completes the peer and its WAL sender in the view. */
void stranger_fill_view(struct stranger_watch *watch, struct view *view, struct peer *peer);

/* Could a stranger confirm commits in place of this member? */
bool stranger_confirms_for(const struct view *view, const char *name);
/* The same for any standby that /sync names. */
bool stranger_is_synchronous(const struct view *view);

void stranger_raise_alarm(struct alarms *alarms, const struct view *view);
