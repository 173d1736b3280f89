#include "sidecar/postgres/warm/warm_setup.h"

#include "base/clean.h"
#include "base/log.h"
#include "sidecar/postgres/routine.h"
#include "sidecar/postgres/warm/warm_sql.h"

enum { QUERY_MS = 5000, INTERVAL_MS = 30000, SQL_MAX = 1 << 14 };

static void set_failure(struct warm_setup *setup, const char *cause)
{
    if (cause[0] != '\0' && setup->failure[0] == '\0')
        log_warn("warming: the standbys cannot warm their caches: %s", cause);
    (void)text_copy(setup->failure, sizeof(setup->failure), cause);
    text_make_printable(setup->failure);
}

static void on_set_up(void *arg, const struct session_answer *answer)
{
    struct warm_setup *setup = arg;
    auto_text struct text cause = text_new(LIMIT_LOG_LINE);
    if (answer->code == ERR_OK)
        log_info("warming: set up the extension pg_buffercache");
    else
        text_addf(&cause, "could not set up pg_buffercache: %s", answer->err->text);
    set_failure(setup, text_str(&cause));
    session_close(setup->upkeep.session);
}

static void on_inspected(void *arg, const struct session_answer *answer)
{
    struct warm_setup *setup = arg;
    struct upkeep *upkeep = &setup->upkeep;
    const char *reader = warm_sql_reader(&upkeep->server->config->postgresql);
    if (upkeep->role != TASK_ROLE_LEAD || session_busy(upkeep->session) || reader == NULL)
        return;
    const char *cause =
        answer->code == ERR_OK ? PQgetvalue(answer->result, 0, 0) : answer->err->text;
    if (answer->code != ERR_OK || cause[0] != '\0' || PQgetvalue(answer->result, 0, 1)[0] != 't') {
        set_failure(setup, cause);
        return;
    }
    auto_text struct text sql = text_new(SQL_MAX);
    warm_sql_set_up(&sql, reader);
    session_run(upkeep->session, text_str(&sql), QUERY_MS, on_set_up, setup);
}

void warm_setup_update(struct warm_setup *setup, const struct view *view)
{
    struct upkeep *upkeep = &setup->upkeep;
    const struct pg_server *server = upkeep->server;
    if (upkeep_set_role(upkeep, warming_task_role(view, server->settings->standby_warm_size))) {
        upkeep_cancel(upkeep);
        upkeep->due = view->now;
        setup->failure[0] = '\0';
    }
    if (upkeep->role != TASK_ROLE_LEAD || !upkeep_is_due(upkeep, view->now) ||
        !routine_is_free(server) || server->database.unavailable)
        return;
    const char *reader = warm_sql_reader(&server->config->postgresql);
    upkeep_schedule_in(upkeep, INTERVAL_MS);
    if (reader == NULL) {
        set_failure(setup, WARM_NEEDS_ROLE);
        return;
    }
    auto_text struct text sql = text_new(SQL_MAX);
    warm_sql_inspect(&sql, reader);
    routine_run(server, text_str(&sql), on_inspected, setup);
}

void warm_setup_init(struct warm_setup *setup, const struct pg_server *server)
{
    const struct session_options options = { .settings = "-c statement_timeout=4000",
                                             .audited = true,
                                             .creates_objects = true };
    *setup = (struct warm_setup){
        .upkeep = { .server = server, .session = pg_server_session_with_options(server, options) }
    };
}
