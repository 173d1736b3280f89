#pragma once
/* What the caller of machine_step (core/machine.h) must do, in the order of the fields. */
#include <stdint.h>

#include "base/err.h"
#include "sidecar/core/plan/plan.h"

enum run_outcome { OUTCOME_NONE, OUTCOME_COMPLETED, OUTCOME_FAILED, OUTCOME_INTERRUPTED };

struct effects {
    /* Effects of MACHINE_OBSERVED. */
    int64_t stalled_ms; /* the gap since the last cycle if the process stalled; otherwise 0 */
    /* lease renewal was just suspended, because the guard has not reported on PostgreSQL (G1) */
    bool guard_silent;
    bool replace_guard; /* the guard that we started died: kill its processes and start another */
    bool write_record;  /* write the state file (record.writing), then send MACHINE_RECORDED (S6) */
    bool reload_dcs;    /* read the keys again, from any endpoint that responds (N4) */
    bool reinit_canceled; /* see requests.reinit_canceled */

    /* A step has ended: cancel its operation. Its plan has ended too unless plan is
     * OUTCOME_NONE. */
    struct ended {
        enum run_outcome step, plan;
        enum action action;
        enum step_kind kind;
        bool optional;
        int64_t step_ms, plan_ms;
        struct err failure; /* the error, unless the step completed */
    } ended;
    /* clear the nosync flag by which the member key asks to leave /sync (S5) */
    bool withdraw_nosync;

    bool plan_began;
    /* Start the operation of run_current_step(), then send MACHINE_OPERATION_ENDED or
     * MACHINE_NO_OPERATION. */
    bool start_step;
    int64_t poll_peers_ms; /* poll the peers' WAL positions, at most this often; 0: not needed */
    bool cycle_now;
};
