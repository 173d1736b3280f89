/* STEP_PROMOTE (pg_promote).
 *
 * 1. reserve_timelines skips the timelines that other servers may have used, if there are any.
 * 2. request_promotion calls pg_promote() or, without a session, signals the server and ends the
 *    step. The request cannot be taken back.
 * 3. poll_recovery_state is repeated until recovery has ended, up to PROMOTE_POLLS times.
 *    after_recovery_polled wakes a sleeping startup process once. */
#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "sidecar/postgres/oid_gap.h"
#include "sidecar/postgres/steps/step_list.h"
#include "sidecar/postgres/storage/spool.h"
#include "sidecar/postgres/storage/wal_files.h"

enum { PROMOTE_POLL_MS = 4, PROMOTE_POLLS = 40 };

struct promotion {
    unsigned polls;
    bool woken; /* the startup process was sent a reload */
};

/* Clients are waiting for the promotion, so it is polled at a short interval. If it takes long,
 * STEP_AWAIT_PRIMARY continues the wait. */
static void poll_recovery_state(struct pg_op *op);

static void after_reload(struct pg_op *op, enum err_code, const struct err *err)
{
    (void)err; /* without the signal, the startup process wakes a little later */
    poll_recovery_state(op);
}

/* Polls until recovery ends, and wakes a sleeping startup process with a reload. If the promotion
 * request arrives during a connection attempt to the lost upstream, that process sleeps for the
 * rest of wal_retrieve_retry_interval (PostgreSQL 15 to 17; up to 190 ms was measured). */
static void after_recovery_polled(struct pg_op *op, const struct session_answer *answer)
{
    struct promotion *promotion = op_state(op, struct promotion);
    bool answered = answer->code == ERR_OK;
    bool recovers = answered && strcmp(PQgetvalue(answer->result, 0, 0), "t") == 0;
    bool sleeps = answered && strcmp(PQgetvalue(answer->result, 0, 1), "t") == 0;
    if (!recovers || ++promotion->polls >= PROMOTE_POLLS) {
        probe_run_now(op->server->probe);
        op_done(op);
    } else if (sleeps && !promotion->woken) {
        promotion->woken = true;
        op_signal(op, SIGHUP, after_reload);
    } else {
        op_run_after(op, PROMOTE_POLL_MS, poll_recovery_state);
    }
}

/* Skips the first OIDs at once, ahead of the clients (oid_gap.h). */
static void poll_recovery_state(struct pg_op *op)
{
    op_query_prepared(op,
                      "SELECT CASE WHEN pg_is_in_recovery() THEN true ELSE (" OID_GAP_SQL(
                          500) ") IS NULL END,"
                               " EXISTS (SELECT FROM pg_stat_get_activity(NULL)"
                               " WHERE backend_type = 'startup'"
                               " AND wait_event = 'RecoveryRetrieveRetryInterval')",
                      2, after_recovery_polled);
}

static void after_promotion_requested(struct pg_op *op, const struct session_answer *answer)
{
    if (!op_fail_if_error(op, answer->code, answer->err))
        op_run_after(op, PROMOTE_POLL_MS, poll_recovery_state);
}

static void after_promotion_signalled(struct pg_op *op, const struct tool_result *result)
{
    struct err err = { .code = ERR_OK };
    op_finish(op, tool_check_result(result, "the promotion signal", &err), &err);
}

static void request_promotion(struct pg_op *op)
{
    const char *const args[] = { GUARD_PROMOTE, op->server->paths.data, NULL };
    if (op->step.sessionless)
        op_run_tool(op, GUARD_PROGRAM, args, NULL, NULL, after_promotion_signalled);
    else
        op_query(op, "SELECT CASE WHEN pg_is_in_recovery() THEN pg_promote(false) ELSE true END", 1,
                 after_promotion_requested);
}

struct reserve_job {
    uint32_t own, used;
    char segment[WAL_NAME_MAX]; /* the one in which the timeline ends; "": not known */
};

/* The primary of a skipped timeline may have archived the last segment as .partial, with other
 * contents. PostgreSQL archives no such file for a segment that is marked as done. */
static enum err_code reserve_timelines(const struct pg_paths *paths, void *arg, struct err *err)
{
    const struct reserve_job *job = arg;
    char wal[LIMIT_PATH];
    if (job->segment[0] != '\0')
        wal_mark_unmarked_done(path_join(wal, paths->data, "pg_wal"), job->segment);
    return timelines_reserve(paths->data, job->own, job->used, err);
}

/* Promotes even if the timelines could not be reserved: a primary that cannot archive is better
 * than none, and raises an alarm. */
static void after_timelines_reserved(struct pg_op *op, enum err_code code, const struct err *err)
{
    if (code != ERR_OK)
        log_warn("could not skip the timelines that other servers have used: %s", err->text);
    request_promotion(op);
}

void pg_promote(struct pg_op *op)
{
    uint32_t own = op->timeline, used = op->used_timeline;
    uint64_t size = op->found->control.segment_size;
    if (own == 0 || used <= own) {
        request_promotion(op);
        return;
    }
    struct reserve_job *job = mem_struct(struct reserve_job);
    *job = (struct reserve_job){ own, used };
    log_info("promotion: skipping timelines %u to %u, which may be in use", own + 1, used);
    if (size != 0 && op->position % size != 0)
        wal_file_name((struct wal_file){ own, op->position / size }, size, job->segment);
    op_work_with_job(op, job, free, reserve_timelines, after_timelines_reserved);
}
