#include "sidecar/postgres/oid_gap.h"

enum { QUERY_MS = 60000, RETRY_MS = 5000 };

static void on_skipped(void *arg, const struct session_answer *answer)
{
    struct upkeep *upkeep = arg;
    if (answer->code == ERR_OK)
        upkeep->due = MONO_NEVER;
    session_close(upkeep->session);
}

/* More than unflushed WAL can have used: TOAST takes one OID for 2 kB or more, and wal_buffers is
 * 16 MB at most by default. The message makes the transaction flush the reservation. */
void oid_gap_update(struct upkeep *upkeep, const struct view *view)
{
    static const char sql[] =
        OID_GAP_SQL(10000) "; SELECT pg_logical_emit_message(true, 'pgvigil', 'oids')";
    if (declared_objects_task_role(view) != TASK_ROLE_LEAD) {
        upkeep_cancel(upkeep);
        upkeep->due = view->now;
    } else if (upkeep_is_due(upkeep, view->now)) {
        upkeep_schedule_in(upkeep, RETRY_MS);
        session_run(upkeep->session, sql, QUERY_MS, on_skipped, upkeep);
    }
}

void oid_gap_init(struct upkeep *upkeep, const struct pg_server *server)
{
    *upkeep = (struct upkeep){ .server = server, .session = pg_server_session(server, NULL) };
}
