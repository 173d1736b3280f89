#include "sidecar/sessions/control_sessions.h"

#include <stdlib.h>

#include "base/clean.h"
#include "base/log.h"
#include "base/mem.h"
#include "cluster/rest.h"
#include "json/json.h"

enum { QUERY_MS = 3000 };

struct control_sessions {
    struct api_op *op;
    struct session *session;
    struct api_pending *pending; /* NULL: no query is running */
};

static void reply(struct control_sessions *sessions, int status, const char *text)
{
    session_close(sessions->session);
    if (sessions->pending != NULL)
        api_pending_reply(sessions->pending, status, text);
    sessions->pending = NULL;
}

static void on_ended(void *arg, const struct session_answer *answer)
{
    bool ended = answer->code == ERR_OK;
    auto_text struct text text =
        ended ? text_newf(LIMIT_LOG_LINE, "client sessions ended on this standby: %s",
                          PQgetvalue(answer->result, 0, 0))
              : text_newf(LIMIT_LOG_LINE, "could not end the sessions: %s", answer->err->text);
    if (ended)
        log_info("%s", text_str(&text));
    reply(arg, ended ? 200 : 503, text_str(&text));
}

/* The server itself says whether it is a standby, because it can have been promoted again. */
static void end_sessions(void *arg, const struct api_control_request *request,
                         struct api_pending *pending)
{
    struct control_sessions *sessions = arg;
    if (sessions->pending != NULL) {
        api_pending_reply(pending, 503, "another request is ending the sessions");
        return;
    }
    sessions->pending = pending;
    auto_text struct text sql = text_newf(
        LIMIT_LOG_LINE,
        "SELECT count(pg_terminate_backend(pid)) FROM pg_stat_activity"
        " WHERE pg_is_in_recovery() AND backend_type = 'client backend'"
        " AND client_addr IS NOT NULL AND application_name !~ '^pgvigil(_|$)'"
        " AND pid <> pg_backend_pid() AND now() - backend_start >= %lld * interval '1 ms'",
        (long long)json_int_at(request->body, BODY_OLDER_THAN));
    session_run(sessions->session, text_str(&sql), QUERY_MS, on_ended, sessions);
}

struct control_sessions *control_sessions_new(const struct pg_server *server,
                                              struct api_control *control)
{
    struct control_sessions *sessions = mem_struct(struct control_sessions);
    sessions->session = pg_server_session(server, NULL);
    sessions->op = &control->ops[API_END_SESSIONS];
    *sessions->op = (struct api_op){ end_sessions, sessions };
    return sessions;
}

struct control_sessions *control_sessions_free(struct control_sessions *sessions)
{
    if (sessions == NULL)
        return NULL;
    sessions->op->run = NULL;
    reply(sessions, 503, "the sidecar is stopping");
    session_free(sessions->session);
    free(sessions);
    return NULL;
}
