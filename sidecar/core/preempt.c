#include "sidecar/core/preempt.h"

/* The levels of preemption, in ascending order. */
enum urgency {
    URGENCY_NONE,
    URGENCY_ROUTINE,
    URGENCY_END_SYNC,    /* commits are to stop waiting for a synchronous standby */
    URGENCY_SERVER_DOWN, /* our server is down, or this member cannot lead with it */
    URGENCY_KEY_LOST,    /* our lease keeps the other members out of the leader race (L7) */
    /* a handover, or a shutdown's grace period or failsafe mode is about to end (G2, L6) */
    URGENCY_DEADLINE,
    URGENCY_DEMOTE, /* the lease is about to expire (L2) */
    URGENCY_FENCE,  /* PostgreSQL must be killed at once (I1) */
};

static const struct {
    enum urgency urgency;   /* of the action, when it is wanted */
    enum urgency yields_to; /* the lowest urgency that interrupts its running plan */
} levels[] = {
    /* Work that can simply be repeated. */
    [ACT_WAIT] = { URGENCY_NONE, URGENCY_ROUTINE },
    [ACT_POST_PROMOTION] = { URGENCY_ROUTINE, URGENCY_ROUTINE },
    [ACT_PREPARE_UPGRADE] = { URGENCY_NONE, URGENCY_ROUTINE },
    [ACT_SYNC_WAKE] = { URGENCY_ROUTINE, URGENCY_END_SYNC },

    /* Plans that are pointless once the server is down. */
    [ACT_RELOAD] = { URGENCY_ROUTINE, URGENCY_SERVER_DOWN },
    [ACT_CLEAR_FAILOVER] = { URGENCY_ROUTINE, URGENCY_SERVER_DOWN },
    [ACT_RECORD_UPGRADE] = { URGENCY_ROUTINE, URGENCY_END_SYNC },
    [ACT_FINISH_BOOTSTRAP] = { URGENCY_ROUTINE, URGENCY_SERVER_DOWN },
    [ACT_RELEASE_LOST] = { URGENCY_ROUTINE, URGENCY_SERVER_DOWN },
    [ACT_FOLLOW] = { URGENCY_ROUTINE, URGENCY_SERVER_DOWN },
    [ACT_SYNC_ADD] = { URGENCY_ROUTINE, URGENCY_SERVER_DOWN },
    [ACT_SYNC_REMOVE] = { URGENCY_END_SYNC, URGENCY_SERVER_DOWN },
    [ACT_SYNC_OFF] = { URGENCY_END_SYNC, URGENCY_SERVER_DOWN },
    [ACT_CLAIM] = { URGENCY_ROUTINE, URGENCY_SERVER_DOWN },
    [ACT_READ_WAL] = { URGENCY_ROUTINE, URGENCY_SERVER_DOWN },
    [ACT_SUSPEND_FENCING] = { URGENCY_ROUTINE, URGENCY_SERVER_DOWN },
    [ACT_RESUME_FENCING] = { URGENCY_ROUTINE, URGENCY_SERVER_DOWN },

    /* Plans that stop or start the server themselves. */
    [ACT_CLONE] = { URGENCY_ROUTINE, URGENCY_KEY_LOST },
    [ACT_RECLONE] = { URGENCY_ROUTINE, URGENCY_KEY_LOST },
    [ACT_REWIND] = { URGENCY_ROUTINE, URGENCY_KEY_LOST },
    [ACT_RESTART] = { URGENCY_ROUTINE, URGENCY_KEY_LOST },
    [ACT_UPGRADE] = { URGENCY_ROUTINE, URGENCY_KEY_LOST },
    [ACT_RESTORE] = { URGENCY_ROUTINE, URGENCY_KEY_LOST },
    [ACT_BYPASS_ARCHIVE] = { URGENCY_ROUTINE, URGENCY_KEY_LOST },
    [ACT_START_STANDBY] = { URGENCY_SERVER_DOWN, URGENCY_KEY_LOST },
    [ACT_START_PRIMARY] = { URGENCY_SERVER_DOWN, URGENCY_KEY_LOST },

    /* Long plans that only a stop request or safety interrupts (G2). */
    [ACT_BOOTSTRAP] = { URGENCY_ROUTINE, URGENCY_DEADLINE },
    [ACT_DEMOTE_CLUSTER] = { URGENCY_END_SYNC, URGENCY_DEADLINE },

    /* Plans that acquire or release the key, or leave the server stopped, are preempted only for
     * safety (S4) or by the guard's grace period (G2). ACT_ABANDON must not interrupt them: the
     * watch may show our new key before etcd's reply arrives. */
    [ACT_ADOPT] = { URGENCY_ROUTINE, URGENCY_DEMOTE },
    [ACT_ACQUIRE] = { URGENCY_ROUTINE, URGENCY_DEMOTE },
    [ACT_PROMOTE] = { URGENCY_ROUTINE, URGENCY_DEMOTE },
    [ACT_REACQUIRE] = { URGENCY_DEADLINE, URGENCY_DEMOTE },
    [ACT_HANDOVER] = { URGENCY_DEADLINE, URGENCY_DEMOTE },
    [ACT_LEAVE] = { URGENCY_DEADLINE, URGENCY_DEMOTE },
    [ACT_STOPPED] = { URGENCY_DEADLINE, URGENCY_DEMOTE },
    [ACT_SETTLE_UPGRADE] = { URGENCY_SERVER_DOWN, URGENCY_DEMOTE },
    [ACT_REVERT_UPGRADE] = { URGENCY_DEADLINE, URGENCY_DEMOTE },
    [ACT_STOP_UNMANAGED] = { URGENCY_SERVER_DOWN, URGENCY_DEMOTE },
    [ACT_RELEASE] = { URGENCY_SERVER_DOWN, URGENCY_DEMOTE },

    /* Plans that end write access. */
    [ACT_ABANDON] = { URGENCY_KEY_LOST, URGENCY_FENCE },
    [ACT_DEMOTE] = { URGENCY_DEMOTE, URGENCY_FENCE },
    [ACT_FENCE] = { URGENCY_FENCE, URGENCY_FENCE },
};
static_assert(sizeof(levels) / sizeof(levels[0]) == ACT_MAX, "levels for each action");

bool action_interrupts(enum action running, enum action wanted)
{
    return wanted != running && levels[wanted].urgency >= levels[running].yields_to;
}

bool plan_is_preempted(enum action running, enum step_kind current_step, enum action wanted)
{
    /* Commits that wait for a lost standby, or for a missed reply, must not stay blocked until a
     * checkpoint ends minutes later (S5). These steps only prepare a stop, so the plan can safely
     * start again. */
    bool preparing = current_step == STEP_AWAIT_REPLAY || current_step == STEP_CHECKPOINT ||
                     current_step == STEP_PAUSE_POOLERS;
    if (preparing && (wanted == ACT_SYNC_REMOVE || wanted == ACT_SYNC_WAKE))
        return true;
    /* Neither commits nor a takeover wait for the user's script. */
    if (current_step == STEP_BEFORE_STOP &&
        (wanted == ACT_SYNC_REMOVE || wanted == ACT_SYNC_WAKE || wanted == ACT_ACQUIRE))
        return true;
    /* An interrupted pg_rewind leaves data that can only be replaced by a clone, so a stop waits
     * for it for as long as the guard allows (G2). */
    if (current_step == STEP_REWIND && wanted == ACT_STOPPED)
        return false;
    return action_interrupts(running, wanted);
}

bool decision_preempts(const struct decision *decision, enum action running)
{
    return decision->preempts && decision->action != running &&
           action_interrupts(running, ACT_DEMOTE);
}
