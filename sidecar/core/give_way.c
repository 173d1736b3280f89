#include "sidecar/core/give_way.h"

bool plan_gives_way(enum action running, enum step_kind at, enum action wanted)
{
    /* S5: commits must not wait for a standby, gone or overlooked, until a checkpoint has ended, minutes later.
     * Nothing has happened yet that could not begin anew. */
    bool preparing = at == STEP_AWAIT_REPLAY || at == STEP_CHECKPOINT || at == STEP_PAUSE_POOLERS;
    if (preparing && (wanted == ACT_SYNC_SHRINK || wanted == ACT_SYNC_WAKE))
        return true;
    /* Neither commits nor a takeover wait for the user's script. */
    if (at == STEP_BEFORE_STOP &&
        (wanted == ACT_SYNC_SHRINK || wanted == ACT_SYNC_WAKE || wanted == ACT_TAKE))
        return true;
    /* Cut short it leaves data that can only be replaced: a stop waits, while the guard lets it (G2). */
    if (at == STEP_REWIND && wanted == ACT_STOPPED)
        return false;
    return decide_interrupts(running, wanted);
}
