#include "sidecar/postgres/pooler/pooler_role.h"

#include "base/clean.h"
#include "base/log.h"
#include "base/mem.h"
#include "cluster/pooler.h"
#include "sidecar/postgres/pooler/pooler_sql.h"
#include "sidecar/postgres/routine.h"
#include "sidecar/postgres/upkeep.h"

enum { QUERY_MS = 5000, RETRY_MS = 5000, RECHECK_MS = 10000, CONFIRM_MS = 2000 };

struct pooler_role {
    struct upkeep upkeep;
    char *password;       /* the pooler role's password; NULL: this member need not set it */
    unsigned recreations; /* of the database, which then lacks the lookup function */
    int64_t connections;
    char digest[LIMIT_NAME];      /* after the last setup */
    char refusal[LIMIT_LOG_LINE]; /* why the existing objects are not used; "": they are */
    bool suspect;                 /* the next difference is repaired */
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

static void on_locked_out(void *arg, const struct session_answer *answer)
{
    struct pooler_role *role = arg;
    finish_setup(role, answer->code == ERR_OK ? role->refusal : answer->err->text);
}

static void on_connected(void *arg, const struct session_answer *answer)
{
    struct pooler_role *role = arg;
    if (answer->code != ERR_OK) {
        finish_setup(role, answer->err->text);
        return;
    }
    (void)text_copy(role->refusal, sizeof(role->refusal), PQgetvalue(answer->result, 0, 1));
    text_make_printable(role->refusal);
    if (role->refusal[0] != '\0') {
        session_run(role->upkeep.session, pooler_lock_out_sql, QUERY_MS, on_locked_out, role);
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
    auto_text struct text sql = text_newf(LIMIT_FILE, "%s%s;" SESSION_UNAUDITED "%s",
                                          pooler_setup_sql, literal, pooler_digest_sql);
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
        session_run(role->upkeep.session, pooler_inspect_sql, QUERY_MS, on_connected, role);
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
        session_run(upkeep->session, pooler_inspect_sql, QUERY_MS, on_connected, role);
    } else if (routine_is_free(upkeep->server) && !upkeep->server->database.unavailable) {
        upkeep_schedule_in(upkeep, RECHECK_MS);
        routine_run(upkeep->server, pooler_digest_sql, on_rechecked, role);
    }
}

void pooler_role_add_alarm(const struct pooler_role *role, struct alarms *alarms)
{
    if (role != NULL && role->refusal[0] != '\0')
        alarm_raise(alarms, ALARM_POOLER_FAILING,
                    "clients cannot log in through a pooler, because the role " POOLER_ROLE
                    " is refused: %s",
                    role->refusal);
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
