/* STEP_READ_ARCHIVE. Recovery looks for a later timeline when all its sources have failed, and then
 * sleeps. A promotion during the replay of the archive would end it on the present timeline instead
 * (WaitForWALToBecomeAvailable in xlogrecovery.c). */
#include "base/text.h"
#include "sidecar/postgres/steps/step_list.h"

enum {
    POLL_MS = 20,
    SETTLE_MS = 300, /* a wait that began before the last reload has ended by then */
};

static void poll_recovery(struct pg_op *op);

static void after_recovery_polled(struct pg_op *op, const struct session_answer *answer)
{
    if (op_fail_if_error(op, answer->code, answer->err))
        return;
    bool ended = text_equal(PQgetvalue(answer->result, 0, 0), "t");
    bool stands = text_equal(PQgetvalue(answer->result, 0, 1), "t");
    if (!ended && (!stands || op->step.more_wal)) {
        op_run_after(op, POLL_MS, poll_recovery);
        return;
    }
    probe_run_now(op->server->probe);
    op_done(op);
}

static void poll_recovery(struct pg_op *op)
{
    op_query_prepared(op,
                      "SELECT current_setting('restore_command') = ''"
                      " OR EXISTS (SELECT FROM pg_stat_get_activity(NULL)"
                      " WHERE backend_type = 'startup'"
                      " AND wait_event = 'RecoveryRetrieveRetryInterval'),"
                      " EXISTS (SELECT FROM pg_stat_get_activity(NULL)"
                      " WHERE backend_type = 'startup'"
                      " AND wait_event IN ('RecoveryPause', 'RecoveryApplyDelay'))",
                      2, after_recovery_polled);
}

void pg_read_archive(struct pg_op *op)
{
    op_run_after(op, SETTLE_MS, poll_recovery);
}
