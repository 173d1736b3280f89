#pragma once
/* Chooses the repair of a member that cannot follow the leader: a rewind, a clone, or an alarm. It
 * also limits how often those are tried (docs/internals/design/rejoin.md). */
#include "sidecar/core/decide.h"
#include "sidecar/core/effects.h"
#include "sidecar/core/rejoin/history.h"

enum repair_cause {
    REPAIR_FOR_DOUBT, /* I2: allows a rewind, but no clone */
    REPAIR_FOR_DIVERGENCE,
    REPAIR_FOR_MISSING_WAL,
};
enum repair { REPAIR_NONE, REPAIR_REWIND, REPAIR_DELETE, REPAIR_MOVE_ASIDE };

/* The only choice of an automatic repair, from the source that this member follows. */
enum repair repair_choose(const struct view *view, enum repair_cause cause);
/* Makes a repair other than REPAIR_NONE the decision, and returns its action for set_decision. */
enum action repair_action(enum repair repair, struct decision *decision);

/* Decides how to handle a verdict other than HISTORY_SAME: stop, rewind, clone again, or wait and
 * give the reason. I2: only HISTORY_DIVERGED allows a clone. Always returns true. */
bool repair_decide(const struct view *view, struct decision *decision,
                   enum history_verdict verdict);

/* Decides to clone again if the leader no longer has the WAL that this standby needs and the
 * configuration allows a clone. Otherwise returns false. */
bool repair_decide_wal_missing(const struct view *view, struct decision *decision);

/* These three alone count the rewinds and clones in struct memory. The first runs once per cycle, after
 * replay_update_stall. */
void repair_update_memory(struct view *view);
void repair_note_plan_end(struct view *view, const struct ended *end);
void repair_forget_leader(struct memory *memory);
/* Two clones in a row have not streamed, as when a replica method restores a diverged backup. */
bool repair_clones_are_futile(const struct view *view);

/* Returns a clause for a decision's reason if a lack of space prevents auto_reclone, or "". */
const char *repair_no_space_text(const struct view *view);

/* Is this a diverged standby that /sync names? Patroni does not check a standby's timeline (S10), so it
 * can have chosen this one. Strict mode keeps it until it publishes nosync. */
bool repair_asks_to_leave_sync(const struct view *view);
