#pragma once
/* The synchronous set: who should be in it (design part 5). */
#include <stdbool.h>

#include "sidecar/core/decide.h"
#include "sidecar/core/plan.h"
#include "sidecar/core/view.h"

enum {
    SYNC_RETURN_MS = 500,      /* S5: a closed walsender may return within this */
    SYNC_OVERLOOKED_MS = 80,   /* several looks: one alone is not of one instant */
    SYNC_GROW_RETRY_MS = 2000, /* after a growth that failed; with a member that did not */
    SYNC_LATE_MAX_MS = 300000, /* confirm in time it doubles up to this */
    SYNC_EXPECTED_MS = 15000,  /* after a promotion, the former primary is normally back by then */
    SYNC_CATCH_UP_BYTES = 16 << 20, /* a member further behind would stall commits while it joins */
};

/* Why this member cannot be a synchronous standby now; NULL: it can, and it is a peer. */
const char *sync_fault(const struct view *view, const char *name);

/* It is more than maximum_lag_on_syncnode behind: in replay if remote_apply is configured or a commit
 * waits for its replay, otherwise in flushing. */
bool sync_lags(const struct view *view, const struct peer *peer);

/* On the primary, in each cycle: puts members of /sync that fail or lag on probation. It doubles with each
 * failure, and meanwhile the member joins only where a standby is missing, so that the set does not flap. */
void sync_note_failures(struct view *view);
bool sync_on_probation(const struct view *view, const char *name);

/* Those of /sync that stay; `ret_why` says why somebody leaves ("" when all stay). */
struct names sync_keep(const struct view *view, char ret_why[LIMIT_REASON]);

/* /sync's standbys and those that may join them now: at most synchronous_node_count, or one more if that
 * one is to replace a member with a lower sync_priority. */
struct names sync_grown(const struct view *view);

/* It streams from its slot and has caught up, so commits could wait for it now. */
bool sync_may_join(const struct view *view, const struct peer *peer);

/* Is there somebody outside /sync who may join it now? */
bool sync_has_joiner(const struct view *view);

/* Just promoted, with no synchronous standby, and a member is running that may join at any moment. */
bool sync_expects_joiner(const struct view *view);

/* How a plan that should have grown the set has ended, at `step`. A member that did not flush in time is
 * tried again later and later, for commits wait each time; at once when it has flushed what it owed. */
void sync_note_growth(struct memory *memory, const struct view *view, const struct step *step,
                      bool completed);

/* Somebody who streams and is not tried now for that reason; NULL: nobody. */
const struct late *sync_late(const struct view *view);

/* synchronous_standby_names that belong to a /sync with these standbys: nobody's name when strict and
 * empty, else the names themselves. */
enum ssn_kind sync_ssn_for(const struct view *view, const struct names *standbys);

/* S2: does synchronous_standby_names enforce at least what /sync promises? */
bool sync_is_covered(const struct view *view);

/* S7: the highest position that as many of /sync's standbys have flushed as a commit waits for; LSN_NONE
 * when /sync names none, or too few of them are connected. */
lsn_t sync_confirmed(const struct view *view);

/* S5: do commits wait although enough standbys of /sync have replayed all that there is? */
bool sync_overlooked(const struct view *view);

/* On the primary: a standby that holds up commits, or is out of the set because its replay did. NULL: none. */
const struct peer *sync_stalled(const struct view *view);

/* A standby in /sync waits for a clone, which S2 forbids until it has left the set. */
bool sync_awaits_clone(const struct view *view);
