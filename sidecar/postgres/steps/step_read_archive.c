/* STEP_READ_ARCHIVE. Recovery looks for a later timeline only when streaming fails or cannot begin. A
 * promotion during the replay of the archive ends recovery on the present timeline instead
 * (WaitForWALToBecomeAvailable in xlogrecovery.c). */
#include "base/clean.h"
#include "base/log.h"
#include "base/text.h"
#include "sidecar/postgres/steps/step_list.h"

enum {
    POLL_MS = 20,
    SETTLE_MS = 300, /* a wait that began before the last reload has ended by then */
};

enum { HAS_HISTORY, WAIT_EVENT, COLUMNS };

static uint32_t wanted_timeline(const struct pg_op *op)
{
    uint32_t archived = op->memory->archived_timeline;
    return archived < op->step.timeline ? archived : op->step.timeline;
}

/* Recovery keeps a history file that it has fetched, even if it refuses that timeline. It sleeps only
 * after it has looked, and a promotion that interrupts streaming makes it look. */
static void after_recovery_polled(struct pg_op *op, const struct session_answer *answer)
{
    if (op_fail_if_error(op, answer->code, answer->err))
        return;
    const char *event =
        op_elapsed_ms(op) >= SETTLE_MS ? PQgetvalue(answer->result, 0, WAIT_EVENT) : "";
    if (text_equal(PQgetvalue(answer->result, 0, HAS_HISTORY), "t") ||
        text_equal(event, "RecoveryRetrieveRetryInterval") ||
        text_equal(event, "RecoveryWalStream")) {
        op_done(op);
    } else if (text_equal(event, "RecoveryPause") || text_equal(event, "RecoveryApplyDelay")) {
        log_warn("promotion: replay is paused or delayed, so it may not reach timeline %u, whose "
                 "commits then remain only in the archive",
                 wanted_timeline(op));
        op_done(op);
    } else {
        op_run_after(op, POLL_MS, pg_read_archive);
    }
}

void pg_read_archive(struct pg_op *op)
{
    if (wanted_timeline(op) <= op->timeline) {
        op_done(op);
        return;
    }
    auto_text struct text sql = text_newf(
        LIMIT_LOG_LINE,
        "SELECT (pg_stat_file('pg_wal/%08X.history', true)).size IS NOT NULL,"
        " (SELECT wait_event FROM pg_stat_get_activity(NULL) WHERE backend_type = 'startup')",
        wanted_timeline(op));
    op_query(op, text_str(&sql), COLUMNS, after_recovery_polled);
}
