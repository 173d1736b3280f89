#include "sidecar/postgres/pooler_role.h"

#include "base/clean.h"
#include "base/log.h"
#include "base/mem.h"
#include "cluster/pooler.h"
#include "sidecar/postgres/routine.h"
#include "sidecar/postgres/upkeep.h"

enum { QUERY_MS = 5000, RETRY_MS = 5000, RECHECK_MS = 10000, CONFIRM_MS = 2000 };

#define LOOKUP POOLER_LOOKUP "(text)"

/* Creates the pooler's role and its password lookup function, in one transaction. The function
 * hides the verifiers of roles that can read the server's files or take over the cluster:
 * superusers, replication roles, the role for pg_rewind, and their members. */
static const char setup_sql[] =
    "DO $$ BEGIN"
    " IF to_regrole('" POOLER_ROLE "') IS NULL THEN CREATE ROLE " POOLER_ROLE "; END IF;"
    /* The user's limits stay, unless they refuse every login. */
    " IF (SELECT rolconnlimit = 0 FROM pg_authid WHERE rolname = '" POOLER_ROLE "') THEN"
    " ALTER ROLE " POOLER_ROLE " CONNECTION LIMIT -1; END IF;"
    " IF (SELECT rolvaliduntil < now() FROM pg_authid WHERE rolname = '" POOLER_ROLE "') THEN"
    " ALTER ROLE " POOLER_ROLE " VALID UNTIL 'infinity'; END IF;"
    " EXECUTE format('GRANT CONNECT ON DATABASE %I TO " POOLER_ROLE "', current_database());"
    " IF to_regrole('pg_use_reserved_connections') IS NOT NULL THEN"
    " SET LOCAL client_min_messages = warning;"
    " GRANT pg_use_reserved_connections TO " POOLER_ROLE "; END IF;"
    /* Only if it cannot be replaced, because a look-up that is under way would fail. */
    " IF (SELECT pg_get_function_arguments(f) || ' ' || pg_get_function_result(f) FROM to_regprocedure('" LOOKUP
    "') f)"
    " <> 'login text TABLE(username text, verifier text)' THEN DROP FUNCTION " LOOKUP "; END IF;"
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
    "ALTER FUNCTION " LOOKUP " OWNER TO CURRENT_USER;"
    "REVOKE ALL ON FUNCTION " LOOKUP " FROM PUBLIC;"
    "GRANT USAGE ON SCHEMA " POOLER_ROLE " TO " POOLER_ROLE ";"
    "GRANT EXECUTE ON FUNCTION " LOOKUP " TO " POOLER_ROLE ";"
    "ALTER ROLE " POOLER_ROLE " LOGIN PASSWORD ";

/* A digest of all that setup_sql establishes, but not of the user's own grants and attributes; no
 * row if the role or the function is missing. */
static const char digest_sql[] =
    "SELECT encode(sha256(textsend(ROW(a.rolpassword, a.rolcanlogin, a.rolconnlimit = 0,"
    " (a.rolvaliduntil < now()) IS TRUE, has_database_privilege(a.oid, current_database(), 'CONNECT'),"
    " pg_has_role(a.oid, to_regrole('pg_use_reserved_connections'), 'USAGE'), n.nspowner,"
    " has_schema_privilege(a.oid, n.oid, 'USAGE'), has_function_privilege(a.oid, p.oid, 'EXECUTE'),"
    " has_function_privilege('public', p.oid, 'EXECUTE'),"
    " p.proowner, p.prosecdef, p.proconfig, p.prosrc)::text)), 'base64')"
    " FROM pg_authid a, pg_proc p JOIN pg_namespace n ON n.oid = p.pronamespace"
    " WHERE a.rolname = '" POOLER_ROLE "' AND p.oid = to_regprocedure('" LOOKUP "')";

static const char connections_sql[] =
    "SELECT current_setting('max_connections')::int - sum(setting::int) FROM pg_settings"
    " WHERE name IN ('reserved_connections', 'superuser_reserved_connections')";

struct pooler_role {
    struct upkeep upkeep;
    char *password;       /* the pooler role's password; NULL: this member need not set it */
    unsigned recreations; /* of the database, which then lacks the lookup function */
    int64_t connections;
    char digest[LIMIT_NAME]; /* after the last setup */
    bool suspect;            /* the next difference is repaired */
    bool ready;
    bool warned;
};

static void finish_setup(struct pooler_role *role, const char *failure)
{
    role->ready = failure == NULL;
    upkeep_schedule_in(&role->upkeep, RETRY_MS);
    if (role->ready)
        log_info("pooler: set up the role " POOLER_ROLE);
    else if (!role->warned)
        log_warn("pooler: could not set up the role " POOLER_ROLE ": %s; clients may be unable to "
                 "log in through a pooler; retrying",
                 failure);
    role->warned = !role->ready;
    session_close(role->upkeep.session);
    pg_server_changed(role->upkeep.server);
}

static const char *digest_in(const struct session_answer *answer)
{
    return PQntuples(answer->result) > 0 ? PQgetvalue(answer->result, 0, 0) : "";
}

static void on_setup_done(void *arg, const struct session_answer *answer)
{
    struct pooler_role *role = arg;
    if (answer->code == ERR_OK)
        (void)text_copy(role->digest, sizeof(role->digest), digest_in(answer));
    finish_setup(role, answer->code == ERR_OK ? NULL : answer->err->text);
}

static void on_connected(void *arg, const struct session_answer *answer)
{
    struct pooler_role *role = arg;
    if (answer->code != ERR_OK) {
        finish_setup(role, answer->err->text);
        return;
    }
    char connections[LIMIT_NAME];
    session_copy_column(answer->result, 0, connections, sizeof(connections));
    role->connections = strtoll(connections, NULL, 10);
    auto_free char *verifier =
        session_scram_verifier(role->upkeep.session, POOLER_ROLE, role->password);
    if (verifier == NULL) {
        finish_setup(role, "could not compute the SCRAM verifier");
        return;
    }
    auto_free char *literal = session_quote_literal(verifier);
    auto_text struct text sql =
        text_newf(LIMIT_FILE, "%s%s;" SESSION_UNAUDITED "%s", setup_sql, literal, digest_sql);
    session_run(role->upkeep.session, text_str(&sql), QUERY_MS, on_setup_done, role);
}

/* A difference must be seen twice, because pg_restore may be about to create what it has dropped. */
static void on_rechecked(void *arg, const struct session_answer *answer)
{
    struct pooler_role *role = arg;
    if (answer->code != ERR_OK || !role->ready || session_busy(role->upkeep.session))
        return;
    bool differs = !text_equal(digest_in(answer), role->digest);
    if (differs && role->suspect) {
        log_warn("pooler: the role " POOLER_ROLE " or its function was changed; restoring it");
        session_run(role->upkeep.session, connections_sql, QUERY_MS, on_connected, role);
    } else if (differs) {
        upkeep_schedule_in(&role->upkeep, CONFIRM_MS);
    }
    role->suspect = differs && !role->suspect;
}

void pooler_role_reload(struct pooler_role *role)
{
    role->suspect = true;
    upkeep_schedule_in(&role->upkeep, 0);
}

void pooler_role_update(struct pooler_role *role, const struct view *view)
{
    struct upkeep *upkeep = &role->upkeep;
    (void)upkeep_set_role(upkeep, pooler_user_task_role(view));
    const char *wanted =
        upkeep->role == TASK_ROLE_LEAD ? upkeep->server->config->pooler_password : NULL;
    unsigned recreations = upkeep->server->database.recreations;
    if (!text_equal(wanted, role->password) || recreations != role->recreations) {
        upkeep_cancel(upkeep);
        upkeep->due = view->now;
        free(role->password);
        *role = (struct pooler_role){ *upkeep, mem_strdup(wanted), recreations };
    }
    if (wanted == NULL || view_just_promoted(view) || !upkeep_is_due(upkeep, view->now))
        return;
    if (!role->ready) {
        session_run(upkeep->session, connections_sql, QUERY_MS, on_connected, role);
    } else if (routine_is_free(upkeep->server) && !upkeep->server->database.unavailable) {
        upkeep_schedule_in(upkeep, RECHECK_MS);
        routine_run(upkeep->server, digest_sql, on_rechecked, role);
    }
}

int64_t pooler_role_connections(const struct pooler_role *role)
{
    return role->ready ? role->connections : 0;
}

struct pooler_role *pooler_role_new(const struct pg_server *server)
{
    struct pooler_role *role = mem_struct(struct pooler_role);
    role->upkeep.server = server;
    role->upkeep.session = pg_server_session_with_options(
        server, (struct session_options){ .settings = "-c statement_timeout=4000" SESSION_SECRET,
                                          .audited = true,
                                          .creates_objects = true });
    return role;
}

void pooler_role_free(struct pooler_role *role)
{
    if (role == NULL)
        return;
    upkeep_done(&role->upkeep);
    free(role->password);
    free(role);
}
