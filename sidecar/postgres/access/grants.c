#include "sidecar/postgres/access/grants.h"

#include "base/clean.h"
#include "base/log.h"
#include "sidecar/postgres/routine.h"

enum { QUERY_MS = 5000, SOON_MS = 1000, INTERVAL_MS = 10000, SQL_MAX = 1 << 14 };

static const char *const rewind_functions[] = {
    "pg_catalog.pg_ls_dir(text, boolean, boolean)",
    "pg_catalog.pg_stat_file(text, boolean)",
    "pg_catalog.pg_read_binary_file(text)",
    "pg_catalog.pg_read_binary_file(text, bigint, bigint, boolean)",
};

enum { N_FUNCTIONS = sizeof(rewind_functions) / sizeof(rewind_functions[0]) };

void grants_add_rewind_sql(struct text *sql, const char *role)
{
    for (size_t i = 0; i < N_FUNCTIONS; i++)
        text_addf(sql, "GRANT EXECUTE ON FUNCTION %s TO %s;", rewind_functions[i], role);
}

void grants_add_rewind_condition(struct text *sql, const char *role)
{
    auto_free char *name = session_quote_literal(role);
    for (size_t i = 0; i < N_FUNCTIONS; i++)
        text_addf(sql, "%shas_function_privilege(%s, '%s', 'EXECUTE')", i > 0 ? " AND " : "", name,
                  rewind_functions[i]);
}

/* Appends a query for the missing GRANT statements. The replication role connects to the database
 * to synchronize logical slots. */
static void add_missing_grants_query(struct text *sql, const struct config_postgresql *pg)
{
    auto_free char *rewind =
        session_quote_literal(pg->rewind.username != NULL ? pg->rewind.username : "");
    auto_free char *replication =
        session_quote_literal(pg->replication.username != NULL ? pg->replication.username : "");
    text_addf(sql,
              SESSION_UNAUDITED
              "SELECT format('GRANT CONNECT ON DATABASE %%I TO %%I;', current_database(), rolname)"
              " FROM pg_authid WHERE rolname IN (%s, %s)"
              " AND NOT has_database_privilege(oid, current_database(), 'CONNECT')"
              " UNION ALL SELECT format('GRANT EXECUTE ON FUNCTION %%s TO %%I;', f, rolname)"
              " FROM pg_authid, unnest(ARRAY[",
              rewind, replication);
    for (size_t i = 0; i < N_FUNCTIONS; i++)
        text_addf(sql, "%s'%s'", i > 0 ? ", " : "", rewind_functions[i]);
    text_addf(sql, "]) AS f WHERE rolname = %s AND NOT has_function_privilege(oid, f, 'EXECUTE')",
              rewind);
}

static void on_granted(void *arg, const struct session_answer *answer)
{
    struct upkeep *upkeep = arg;
    if (answer->code != ERR_OK)
        log_warn("roles: could not restore the privileges: %s; will retry", answer->err->text);
    session_close(upkeep->session);
}

static void on_missing_grants(void *arg, const struct session_answer *answer)
{
    struct upkeep *upkeep = arg;
    auto_text struct text sql = text_new(SQL_MAX);
    for (int row = 0; answer->code == ERR_OK && row < PQntuples(answer->result); row++) {
        log_info("roles: restoring a privilege: %s", PQgetvalue(answer->result, row, 0));
        text_add(&sql, PQgetvalue(answer->result, row, 0));
    }
    if (sql.len > 0)
        session_run(upkeep->session, text_str(&sql), QUERY_MS, on_granted, upkeep);
    else
        session_close(upkeep->session);
}

/* The audited session asks again, because it may be in another database. */
static void on_checked(void *arg, const struct session_answer *answer)
{
    struct upkeep *upkeep = arg;
    auto_text struct text sql = text_new(SQL_MAX);
    if (answer->code != ERR_OK || PQntuples(answer->result) == 0 || upkeep->role != TASK_ROLE_LEAD)
        return;
    add_missing_grants_query(&sql, &upkeep->server->config->postgresql);
    session_run(upkeep->session, text_str(&sql), QUERY_MS, on_missing_grants, upkeep);
}

void grants_update(struct upkeep *upkeep, const struct view *view)
{
    upkeep->role = password_task_role(view);
    if (upkeep->role != TASK_ROLE_LEAD || view->pg.state != PG_UP) {
        upkeep_cancel(upkeep);
        upkeep_schedule_in(upkeep, SOON_MS);
        return;
    }
    if (!upkeep_is_due(upkeep, view->now) || !routine_is_free(upkeep->server))
        return;
    auto_text struct text sql = text_new(SQL_MAX);
    add_missing_grants_query(&sql, &upkeep->server->config->postgresql);
    upkeep_schedule_in(upkeep, INTERVAL_MS);
    routine_run(upkeep->server, text_str(&sql), on_checked, upkeep);
}

void grants_init(struct upkeep *upkeep, const struct pg_server *server)
{
    *upkeep = (struct upkeep){ .server = server,
                               .session =
                                   pg_server_audited_session(server, "-c statement_timeout=4000") };
}
