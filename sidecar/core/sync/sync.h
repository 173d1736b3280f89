#pragma once
/* Decides which standbys belong in the synchronous set (S1, S2, S5). */

#include "sidecar/core/decide.h"
#include "sidecar/core/plan/plan.h"
#include "sidecar/core/view/view.h"

enum {
    SYNC_RETURN_MS = 500, /* time for a disconnected standby to reconnect (S5) */
    /* How long commits must be stuck before a reply is prompted. One probe is no atomic
     * snapshot. */
    SYNC_WAKEUP_MS = 80,
    SYNC_ADD_RETRY_MS = 2000, /* Delay after a failed attempt to add a standby. */
    /* For a standby that does not confirm in time, the delay doubles up to this. */
    SYNC_BACKOFF_MAX_MS = 300000,
    SYNC_EXPECTED_MS = 15000, /* after a promotion, the former primary is normally back by then */
    SYNC_CATCH_UP_BYTES = 16 << 20, /* a member further behind would stall commits while it joins */
};

/*
 * Returns the reason why this member cannot be a synchronous standby now. NULL means that it can,
 * and implies that it is a peer.
 */
const char *sync_standby_fault(const struct view *view, const char *name);

/*
 * The peer is more than maximum_lag_on_syncnode behind: in replay if remote_apply is configured or
 * a commit waits for its replay, otherwise in flushing.
 */
bool sync_standby_lags(const struct view *view, const struct peer *peer);

/*
 * Called on the primary in each cycle. Puts members of /sync that fail or lag on probation, for a
 * time that doubles with each failure. Meanwhile the member joins only if a standby is missing, so
 * that the set does not flap.
 */
void sync_note_failures(struct view *view);
bool sync_on_probation(const struct view *view, const char *name);

enum { SYNC_PROBES = 6, SYNC_PROBE_MS = 100, SYNC_PROBES_AHEAD_MS = 1000 };

/* Would this standby leave /sync early if its node were lost (N6)? */
bool sync_probes_apply(const struct view *view, const struct peer *peer);
/* Should its node be probed now, because commits have almost waited for short_lease (N6)? */
bool sync_probe_is_due(const struct view *view, const struct peer *peer);

/* Returns the standbys that stay in /sync. `ret_why` gets the reason why one is removed, or "". */
struct names sync_standbys_to_keep(const struct view *view, char ret_why[LIMIT_REASON]);

/*
 * Returns the standbys of /sync and those that may join them now: at most synchronous_node_count,
 * or one more if that one is to replace a last resort or a member with a worse site or sync_priority.
 */
struct names sync_set_with_new_standbys(const struct view *view);

/* A standby can stream without opening for sessions until a transaction with many subtransactions
 * has ended (V1). In strict mode that transaction's commit waits for it, so it joins if no other can. */
bool sync_is_last_resort(const struct view *view, const struct peer *peer);

/* The peer streams this timeline from its slot and has caught up, so commits could wait for it now. */
bool sync_may_join(const struct view *view, const struct peer *peer);

/* Is there a standby outside /sync that may join it now? */
bool sync_has_standby_to_add(const struct view *view);

/*
 * Just promoted, with no synchronous standby, and a member is running that may join at any moment.
 */
bool sync_expects_standby_soon(const struct view *view);

/*
 * Records the result of a plan to add standbys, which ended at `step`. A standby that did not flush
 * in time is retried with a growing delay, because commits wait during each attempt. It is retried
 * at once when it has flushed the position that it missed.
 */
void sync_note_add_result(struct memory *memory, const struct view *view, const struct step *step,
                          bool completed);

/* Returns the backoff of a connected standby that is not retried yet, or NULL. */
const struct sync_backoff *sync_find_backoff(const struct view *view);

/*
 * The kind of synchronous_standby_names that matches a /sync with these standbys. For an empty set,
 * it is the placeholder in strict mode and empty otherwise.
 */
enum sync_names_kind sync_names_kind_for(const struct view *view, const struct names *standbys);

/* Must synchronous_standby_names be in effect before a promotion? It must in strict mode, and if it is
 * the user's own. */
bool sync_first_commits_must_wait(const struct view *view);

/* Does synchronous_standby_names enforce at least the rule in /sync (S2)? */
bool sync_key_is_enforced(const struct view *view);

/* The highest position that enough standbys of /sync have flushed to acknowledge a commit (S7).
 * LSN_NONE if /sync names none, or too few of them are connected. */
lsn_t sync_confirmed_lsn(const struct view *view);

/* Do commits wait although enough standbys of /sync have replayed all WAL (S5)? */
bool sync_commits_need_wakeup(const struct view *view);

/*
 * On the primary: returns a standby that delays commits, or was removed from the set because its
 * replay delayed them. NULL if there is none.
 */
const struct peer *sync_find_stalled_standby(const struct view *view);

/* In strict mode: have commits waited for long, while /sync is empty and no standby catches up? */
bool sync_commits_lack_any_standby(const struct view *view);

/* Does a standby in /sync need a clone or a rewind? It gets neither until it has been removed (S2). */
bool sync_standby_needs_clone(const struct view *view);
