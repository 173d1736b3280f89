#include "sidecar/postgres/pooler_role.h"

#include "base/clean.h"
#include "base/log.h"
#include "base/mem.h"
#include "cluster/pooler.h"

enum { QUERY_MS = 5000, RETRY_MS = 5000 };

/* One transaction. The function hides the verifiers of roles that can read the server's files or
 * take over the cluster: superusers, replication roles, the role for pg_rewind, and their
 * members. */
static const char setup_sql[] =
    "DO $$ BEGIN"
    " IF to_regrole('" POOLER_ROLE "') IS NULL THEN CREATE ROLE " POOLER_ROLE "; END IF;"
    " EXECUTE format('GRANT CONNECT ON DATABASE %I TO " POOLER_ROLE "', current_database());"
    " END $$;"
    "CREATE SCHEMA IF NOT EXISTS " POOLER_ROLE ";"
    "ALTER SCHEMA " POOLER_ROLE " OWNER TO CURRENT_USER;"
    "CREATE OR REPLACE FUNCTION " POOLER_LOOKUP "(login text)"
    " RETURNS TABLE (username text, verifier text)"
    " LANGUAGE sql STABLE SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$"
    " SELECT a.rolname::text,"
    " CASE WHEN a.rolvaliduntil < now() THEN NULL ELSE a.rolpassword END"
    " FROM pg_authid a WHERE a.rolname = login::name AND a.rolcanlogin AND NOT EXISTS ("
    " SELECT FROM pg_authid p WHERE (p.rolsuper OR p.rolreplication"
    " OR p.rolname IN ('pg_read_server_files', 'pg_write_server_files',"
    " 'pg_execute_server_program')"
    " OR has_function_privilege(p.oid, 'pg_read_binary_file(text)', 'EXECUTE'))"
    " AND pg_has_role(a.oid, p.oid, 'MEMBER')) $$;"
    "ALTER FUNCTION " POOLER_LOOKUP " OWNER TO CURRENT_USER;"
    "REVOKE ALL ON FUNCTION " POOLER_LOOKUP " FROM PUBLIC;"
    "GRANT USAGE ON SCHEMA " POOLER_ROLE " TO " POOLER_ROLE ";"
    "GRANT EXECUTE ON FUNCTION " POOLER_LOOKUP " TO " POOLER_ROLE ";"
    "ALTER ROLE " POOLER_ROLE " LOGIN PASSWORD ";

struct pooler_role {
    const struct pg_server *server;
    struct session *session;
    char *password; /* being set or already set; NULL: this member has nothing to do */
    bool ready;
    bool warned;
    struct mono retry_at;
};

static void finish_setup(struct pooler_role *role, const char *failure)
{
    role->ready = failure == NULL;
    role->retry_at = mono_add(loop_now(role->server->loop), RETRY_MS);
    if (role->ready)
        log_info("pooler: set up the role " POOLER_ROLE);
    else if (!role->warned)
        log_warn("pooler: could not set up the role " POOLER_ROLE ": %s; clients may be unable to "
                 "log in through a pooler; retrying",
                 failure);
    role->warned = !role->ready;
    session_close(role->session);
    pg_server_changed(role->server);
}

static void on_setup_done(void *arg, const struct session_answer *answer)
{
    finish_setup(arg, answer->code == ERR_OK ? NULL : answer->err->text);
}

static void on_connected(void *arg, const struct session_answer *answer)
{
    struct pooler_role *role = arg;
    if (answer->code != ERR_OK) {
        finish_setup(role, answer->err->text);
        return;
    }
    auto_free char *verifier = session_scram_verifier(role->session, POOLER_ROLE, role->password);
    if (verifier == NULL) {
        finish_setup(role, "could not compute the SCRAM verifier");
        return;
    }
    auto_free char *literal = session_quote_literal(verifier);
    auto_text struct text sql = text_new(LIMIT_FILE);
    text_addf(&sql, "%s%s", setup_sql, literal);
    session_run(role->session, text_str(&sql), QUERY_MS, on_setup_done, role);
}

void pooler_role_update(struct pooler_role *role, const struct view *view)
{
    bool leads = view->pg.state == PG_UP && !view->pg.in_recovery && view_self_leads(view) &&
                 view->dcs.config_exists;
    const char *wanted = leads ? role->server->config->pooler_password : NULL;
    if (!text_equal(wanted, role->password)) {
        session_close(role->session);
        free(role->password);
        *role = (struct pooler_role){ role->server, role->session, mem_strdup(wanted) };
    }
    if (wanted != NULL && !role->ready && !session_busy(role->session) &&
        !view_just_promoted(view) && !mono_before(view->now, role->retry_at))
        session_run(role->session, "SELECT 1", QUERY_MS, on_connected, role);
}

bool pooler_role_ready(const struct pooler_role *role)
{
    return role->ready;
}

struct pooler_role *pooler_role_new(const struct pg_server *server)
{
    struct pooler_role *role = mem_struct(struct pooler_role);
    role->server = server;
    role->session = pg_server_session(server, "-c statement_timeout=4000");
    return role;
}

void pooler_role_free(struct pooler_role *role)
{
    if (role == NULL)
        return;
    session_free(role->session);
    free(role->password);
    free(role);
}
