#pragma once
/* What the caller of machine_step (core/machine.h) must do, in the order of the fields. */
#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"
#include "sidecar/core/plan.h"

enum run_outcome { OUTCOME_NONE, OUTCOME_COMPLETED, OUTCOME_FAILED, OUTCOME_INTERRUPTED };

struct effects {
    /* Of an observation. */
    int64_t stalled_ms;   /* A5: the cycle did not run for so long; 0: it ran on time */
    bool guard_silent;    /* G1: renewal has just been suspended because the guard says nothing */
    bool replace_guard;   /* our own guard is lost: kill its processes and start another */
    bool write_record;    /* S6: write record.writing to the state file, then MACHINE_RECORDED */
    bool reinit_canceled; /* the member became the leader before it was cloned */

    /* A step has ended: cancel its operation. Its plan has ended too unless plan is OUTCOME_NONE. */
    struct ended {
        enum run_outcome step, plan;
        enum action action;
        enum step_kind kind;
        bool optional;
        int64_t step_ms, plan_ms;
        struct err failure; /* unless the step completed */
    } ended;
    bool withdraw_nosync; /* S5: the member key stops asking to leave /sync */

    bool plan_began;
    /* Start the operation of run_step(), then send MACHINE_OPERATION_ENDED or MACHINE_NO_OPERATION. */
    bool start_step;
    int64_t ask_peers_ms; /* ask for the peers' positions, at most this often; 0: no need */
    bool cycle_now;
};
