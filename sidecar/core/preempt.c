#include "sidecar/core/preempt.h"

bool plan_is_preempted(enum action running, enum step_kind current_step, enum action wanted)
{
    /* S5: commits that wait for a lost standby, or for a missed reply, must not stay blocked until
     * a checkpoint ends minutes later. These steps only prepare a stop, so the plan can safely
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
    return decide_interrupts(running, wanted);
}
