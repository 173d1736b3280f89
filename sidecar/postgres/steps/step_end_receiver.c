/* The end of a change of primary_conninfo. PostgreSQL restarts the WAL receiver for it only while
 * recovery reads from the stream. A receiver that waits at the end of a timeline would keep its
 * connection, and go on streaming from the former upstream. */
#include <inttypes.h>
#include <stdlib.h>

#include "base/clean.h"
#include "base/clock.h"
#include "base/log.h"
#include "sidecar/postgres/steps/step_list.h"

static void after_kill(struct pg_op *op, const struct session_answer *answer)
{
    if (answer->code != ERR_OK)
        log_warn("could not end the WAL receiver of the former upstream: %s", answer->err->text);
    op_done(op);
}

/* pg_terminate_backend() does not reach a WAL receiver. */
static void after_lookup(struct pg_op *op, const struct session_answer *answer)
{
    long pid = answer->code == ERR_OK ? strtol(PQgetvalue(answer->result, 0, 0), NULL, 10) : 0;
    if (pid <= 0) {
        after_kill(op, answer);
        return;
    }
    log_info("ending the WAL receiver %ld, which is still connected to the former upstream", pid);
    auto_text struct text sql = text_newf(
        LIMIT_PATH, "COPY (SELECT WHERE false) TO PROGRAM 'kill %ld 2>/dev/null; :'", pid);
    op_query(op, text_str(&sql), SESSION_ANY, after_kill);
}

/* One that has been streaming all along is left to PostgreSQL, which first replays its backlog. */
void pg_end_former_receiver(struct pg_op *op)
{
    auto_text struct text sql = text_newf(
        LIMIT_PATH,
        "SELECT coalesce(max(pid), 0) FROM pg_stat_get_wal_receiver() r"
        " JOIN pg_stat_get_activity(NULL) USING (pid) WHERE (r.status <> 'streaming' OR %s)"
        " AND r.status <> 'stopping' AND backend_start < now() - interval '%" PRId64 " ms'",
        op->was_streaming ? "false" : "true", mono_diff(clock_mono(), op->signaled_at));
    op_query(op, text_str(&sql), 1, after_lookup);
}
