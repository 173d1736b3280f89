#include "sidecar/postgres/watch/receiver_watch.h"

#include <stdlib.h>

#include "base/clean.h"
#include "base/log.h"
#include "sidecar/postgres/probe/probe_parse.h"

enum { QUERY_MS = 3000, RETRY_MS = 1000 };

static void on_ended(void *arg, const struct session_answer *answer)
{
    struct receiver_watch *watch = arg;
    if (answer->code != ERR_OK)
        log_warn("could not end the WAL receiver of the former upstream: %s", answer->err->text);
    session_close(watch->upkeep.session);
    probe_run_now(watch->upkeep.server->probe);
}

/* pg_terminate_backend() does not reach a WAL receiver. */
static void on_confirmed(void *arg, const struct session_answer *answer)
{
    struct receiver_watch *watch = arg;
    long pid = answer->code == ERR_OK ? strtol(PQgetvalue(answer->result, 0, 0), NULL, 10) : 0;
    if (pid == 0 || pid != watch->former.pid) {
        on_ended(watch, answer);
        return;
    }
    log_info("ending the WAL receiver %ld, which is still connected to the former upstream", pid);
    auto_text struct text sql = text_newf(
        LIMIT_PATH, "COPY (SELECT WHERE false) TO PROGRAM 'kill %ld 2>/dev/null; :'", pid);
    session_run(watch->upkeep.session, text_str(&sql), QUERY_MS, on_ended, watch);
}

/* A new session confirms the finding, because the probe's may not have seen the last reload yet. */
void receiver_watch_probed(struct receiver_watch *watch)
{
    static const char sql[] = "SELECT coalesce(max(pid), 0) FROM pg_stat_get_wal_receiver()"
                              " WHERE " PROBE_FORMER_RECEIVER_SQL;
    struct upkeep *upkeep = &watch->upkeep;
    const struct probe_state *probe = probe_state(upkeep->server->probe);
    int pid = probe->queryable && probe->facts.receiver_is_former ? probe->facts.receiver_pid : 0;
    if (!former_receiver_must_end(&watch->former, &probe->view, pid) ||
        !upkeep_is_due(upkeep, loop_now(upkeep->server->loop)))
        return;
    upkeep_schedule_in(upkeep, RETRY_MS);
    session_run(upkeep->session, sql, QUERY_MS, on_confirmed, watch);
}

void receiver_watch_init(struct receiver_watch *watch, const struct pg_server *server)
{
    *watch = (struct receiver_watch){ .upkeep = { .server = server,
                                                  .session = pg_server_session(server, NULL) } };
}
