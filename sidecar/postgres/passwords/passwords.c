#include "sidecar/postgres/passwords/passwords.h"

#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/log.h"
#include "base/mem.h"
#include "sidecar/core/upkeep/password_rotation.h"
#include "sidecar/postgres/passwords/accepted.h"
#include "sidecar/postgres/passwords/role_password.h"
#include "sidecar/postgres/upkeep.h"

enum {
    QUERY_MS = 5000,
    SOON_MS = 1000,     /* check interval while a rotation is in progress */
    RETRY_MS = 5000,    /* delay of the next check after an error */
    RECHECK_MS = 60000, /* check interval to detect a password that was changed by hand */
    SWITCH_MS = 2000,   /* a standby that cannot stream tries each password for this long */
    SQL_MAX = 1 << 14,
};

enum { SUPERUSER = 0, ROLES = 3 }; /* indexes for passwords_login() */

struct role_state {
    /* Use the configured password although it is not known to work yet. */
    bool try_new;
    bool reported;             /* the mismatch was logged */
    bool set;                  /* the last statement set the password */
    struct mono differs_since; /* when this primary first saw a mismatch; 0: none */
};

struct passwords {
    struct upkeep upkeep;
    struct pg_conf *conf;
    struct accepted *accepted;
    struct role_state roles[ROLES];
    bool new_data;            /* this sidecar has initialized or restored the data */
    struct mono pending_from; /* when the configuration last changed */
    struct mono stalled_from; /* when the standby last streamed or switched passwords */
    unsigned failed_writes;   /* consecutive failures */
    char last_error[ERR_TEXT_MAX];
};

/* Returns login number `at`; NULL if it has no password, or is the same role as an earlier
 * login. */
static const struct config_login *passwords_login(const struct passwords *passwords, size_t at)
{
    const struct config_postgresql *pg = &passwords->upkeep.server->config->postgresql;
    const struct config_login *const logins[ROLES] = { &pg->superuser, &pg->replication,
                                                       &pg->rewind };
    if (logins[at]->username == NULL || logins[at]->password == NULL)
        return NULL;
    for (size_t i = 0; i < at; i++)
        if (logins[i]->password != NULL && text_equal(logins[i]->username, logins[at]->username))
            return NULL;
    return logins[at];
}

/* Returns the last password known to work if the configured one differs from it, otherwise NULL. */
static const char *previous_password_of(const struct passwords *passwords,
                                        const struct config_login *login)
{
    if (login == NULL || login->username == NULL || login->password == NULL)
        return NULL;
    const char *accepted = accepted_password(passwords->accepted, login->username);
    return text_equal(accepted, login->password) ? NULL : accepted;
}

static bool is_leader(const struct passwords *passwords)
{
    return passwords->upkeep.role == TASK_ROLE_LEAD;
}

static struct mono current_time(const struct passwords *passwords)
{
    return loop_now(passwords->upkeep.server->loop);
}

/* ---- the password used to connect to other members ---- */

/* Puts the passwords that are expected to work into the password file. */
static void fill_pgpass(const void *arg, struct conf_files *files)
{
    const struct passwords *passwords = arg;
    struct config_postgresql pg = passwords->upkeep.server->config->postgresql;
    struct config_login *const logins[ROLES] = { &pg.superuser, &pg.replication, &pg.rewind };
    for (size_t at = 0; at < ROLES; at++) {
        const struct config_login *login = passwords_login(passwords, at);
        const char *previous = previous_password_of(passwords, login);
        if (previous == NULL || passwords->roles[at].try_new)
            continue;
        for (size_t i = 0; i < ROLES; i++)
            if (text_equal(logins[i]->username, login->username))
                logins[i]->password = (char *)(uintptr_t)previous;
    }
    conf_render_pgpass(&pg, passwords->upkeep.server->settings->standby.active, files);
}

static bool mentions_role(const char *output, const struct config_login *login)
{
    if (login == NULL)
        return false;
    auto_text struct text quoted = text_newf(LIMIT_PATH, "\"%s\"", login->username);
    return strstr(output, text_str(&quoted)) != NULL;
}

/* Switches between the previous and the new password for the roles that `output` mentions, or for
 * all if it mentions none (the server's message may be translated). */
static void switch_passwords(struct passwords *passwords, const char *output)
{
    bool named = false, switched = false;
    for (size_t at = 0; at < ROLES; at++)
        named |= mentions_role(output, passwords_login(passwords, at));
    for (size_t at = 0; at < ROLES; at++) {
        const struct config_login *login = passwords_login(passwords, at);
        if (previous_password_of(passwords, login) == NULL ||
            (named && !mentions_role(output, login)))
            continue;
        passwords->roles[at].try_new = !passwords->roles[at].try_new;
        switched = true;
    }
    if (switched)
        conf_compare_with_disk(passwords->conf);
}

void passwords_tool_exited(struct passwords *passwords, const char *output)
{
    /* libpq appends this text to SQLSTATE 28P01. A running standby switches in
     * switch_if_not_streaming() instead. */
    if (passwords->upkeep.server->state == PG_DOWN && output != NULL &&
        strstr(output, "password retrieved from file") != NULL)
        switch_passwords(passwords, output);
}

/* Alternates between the previous and the new password while a standby cannot stream, because it
 * cannot learn from the WAL which one the primary has. */
static void switch_if_not_streaming(struct passwords *passwords, const struct view *view)
{
    bool stalled = view->pg.state != PG_DOWN && view->pg.in_recovery &&
                   !view->pg.standby.streaming && view->pg.standby.upstream[0] != '\0';
    if (stalled && mono_diff(view->now, passwords->stalled_from) < SWITCH_MS)
        return;
    passwords->stalled_from = view->now;
    if (stalled)
        switch_passwords(passwords, "");
}

static void schedule_check(struct passwords *passwords, int64_t ms)
{
    struct mono at = mono_add(current_time(passwords), ms);
    if (mono_before(at, passwords->upkeep.due))
        passwords->upkeep.due = at;
}

/* Appends a query for each role's verifier, and whether the role exists with its privileges. */
static void add_verifier_query(const struct passwords *passwords, struct text *sql)
{
    const struct config_postgresql *pg = &passwords->upkeep.server->config->postgresql;
    text_add(
        sql, SESSION_UNAUDITED
        "SELECT a.rolpassword, a.oid IS NOT NULL AND a.rolcanlogin"
        " AND (a.rolreplication OR a.rolsuper OR NOT r.streams) AND (NOT r.rewinds OR"
        " has_function_privilege(a.oid, 'pg_read_binary_file(text)', 'EXECUTE')) FROM (VALUES ");
    for (size_t at = 0; at < ROLES; at++) {
        const struct config_login *login = passwords_login(passwords, at);
        const char *role = login != NULL ? login->username : "";
        auto_free char *name = session_quote_literal(role);
        text_addf(sql, "%s(%zu, %s, %s, %s)", at > 0 ? ", " : "", at, name,
                  text_equal(role, pg->rewind.username) ? "true" : "false",
                  text_equal(role, pg->replication.username) ? "true" : "false");
    }
    text_add(
        sql,
        ") r(n, name, rewinds, streams) LEFT JOIN pg_authid a ON a.rolname = r.name::name ORDER BY r.n");
}

static bool is_password_in_effect(const struct passwords *passwords,
                                  const struct config_login *login, const char *stored)
{
    const char *role = login->username, *previous = previous_password_of(passwords, login);
    if (text_equal(stored, accepted_password_verifier(passwords->accepted, role)))
        return previous == NULL;
    enum password_match match = password_matches(role, login->password, stored);
    /* If a standby cannot check a new verifier, it assumes that it belongs to the newly configured
     * password. */
    if (match == PASSWORD_UNKNOWN && !is_leader(passwords) && previous != NULL)
        return password_matches(role, previous, stored) != PASSWORD_SAME;
    return match == PASSWORD_SAME;
}

static enum password_action decide_password_action(struct passwords *passwords, size_t at,
                                                   const char *stored)
{
    const struct config_login *login = passwords_login(passwords, at);
    struct role_state *state = &passwords->roles[at];
    const char *role = login->username;
    /* Members work without the superuser's password, so an administrator may have replaced it long
     * ago. The first configured password is therefore only recorded, to detect later changes. */
    bool foreign = at == SUPERUSER && !passwords->new_data &&
                   accepted_password_verifier(passwords->accepted, role) == NULL;
    if (foreign && accepted_password(passwords->accepted, role) == NULL)
        accepted_passwords_set(passwords->accepted, role, login->password, NULL);
    const char *previous = previous_password_of(passwords, login);
    bool in_force = state->set || is_password_in_effect(passwords, login, stored);
    if (in_force || !is_leader(passwords))
        state->differs_since = (struct mono){ 0 };
    else if (state->differs_since.ms == 0)
        state->differs_since = current_time(passwords);
    return password_action(&(struct password_facts){
        .leads = is_leader(passwords),
        .from_file = login->password_file != NULL,
        .in_force = in_force,
        .foreign = foreign,
        .changed = !text_equal(accepted_password(passwords->accepted, role), login->password),
        .has_previous = is_leader(passwords) && previous != NULL &&
                        password_matches(role, previous, stored) == PASSWORD_SAME,
        .differs_ms = state->differs_since.ms == 0
                          ? 0
                          : mono_diff(current_time(passwords), state->differs_since),
    });
}

static void record_password_in_effect(struct passwords *passwords, size_t at, const char *stored)
{
    const struct config_login *login = passwords_login(passwords, at);
    bool rotated = previous_password_of(passwords, login) != NULL;
    if (passwords->roles[at].set)
        log_info("passwords: set the password of role %s", login->username);
    else if (rotated)
        log_info("passwords: the new password of role %s is in force", login->username);
    accepted_passwords_set(passwords->accepted, login->username, login->password, stored);
    passwords->roles[at] = (struct role_state){ .try_new = false };
    if (rotated)
        conf_compare_with_disk(passwords->conf);
}

static void report_mismatch(struct passwords *passwords, size_t at, enum password_action action)
{
    const struct config_login *login = passwords_login(passwords, at);
    if (passwords->roles[at].reported)
        return;
    passwords->roles[at].reported = true;
    if (action == PASSWORD_WAIT)
        log_warn(
            "passwords: the password of role %s was changed elsewhere and differs from %s; it will be "
            "set from that file when the file changes, or in %d s",
            login->username, login->password_file, PASSWORD_PROPAGATION_MS / 1000);
    else if (previous_password_of(passwords, login) != NULL)
        log_warn(
            "passwords: role %s has neither the previous nor the new configured password, so it is "
            "left unchanged; run ALTER ROLE, or use password_file to let pgvigil set it",
            login->username);
    else if (login->password_file != NULL)
        log_warn(
            "passwords: role %s has another password than the one in %s; it is kept until that file "
            "changes",
            login->username, login->password_file);
}

/* Appends to `sql` the statements that the role needs. */
static void reconcile_role_password(struct passwords *passwords, size_t at, const PGresult *rows,
                                    struct text *sql)
{
    const struct config_login *login = passwords_login(passwords, at);
    const char *stored = PQgetvalue(rows, (int)at, 0);
    bool usable = PQgetvalue(rows, (int)at, 1)[0] == 't';
    bool recent =
        mono_diff(current_time(passwords), passwords->pending_from) < PASSWORD_PROPAGATION_MS;
    if (is_leader(passwords) && login->password_file != NULL) {
        schedule_check(passwords, RECHECK_MS);
        if (!usable && !passwords->roles[at].set)
            role_add_create_sql(sql, &passwords->upkeep.server->config->postgresql,
                                login->username);
    }
    enum password_action action = decide_password_action(passwords, at, stored);
    switch (action) {
    case PASSWORD_ACCEPT:
        record_password_in_effect(passwords, at, stored);
        break;
    case PASSWORD_SET:
        passwords->roles[at].set = role_password_add_sql(sql, passwords->upkeep.session,
                                                         login->username, login->password, stored);
        break;
    case PASSWORD_FOLLOW:
        if (previous_password_of(passwords, login) != NULL || login->password_file != NULL)
            schedule_check(passwords, recent ? SOON_MS : RECHECK_MS);
        break;
    case PASSWORD_WAIT:
    case PASSWORD_LEAVE:
        report_mismatch(passwords, at, action);
        break;
    }
}

/* Cancels the running check, and schedules one that shows whether its ALTER ROLE took effect. */
static void restart_check(struct passwords *passwords, int64_t in_ms)
{
    upkeep_cancel(&passwords->upkeep);
    for (size_t at = 0; at < ROLES; at++)
        passwords->roles[at].set = false;
    upkeep_schedule_in(&passwords->upkeep, in_ms);
}

static void report_failure(struct passwords *passwords, const struct session_answer *answer)
{
    if (is_leader(passwords) && strcmp(passwords->last_error, answer->err->text) != 0)
        log_warn(
            "passwords: could not check or set the passwords of pgvigil's roles: %s; will retry",
            answer->err->text);
    (void)text_copy(passwords->last_error, sizeof(passwords->last_error), answer->err->text);
    restart_check(passwords, RETRY_MS);
}

/* Raises the alarm from the second failure on; a single one may be due to a lock or a shutdown. */
static void count_failed_write(struct passwords *passwords, const char *cause)
{
    if (++passwords->failed_writes >= 2)
        alarm_raise(
            passwords->upkeep.server->alarms, ALARM_PASSWORD_FAILED,
            "could not set the passwords of pgvigil's roles: %s. They stay as they are; correct "
            "the cause, or restore the previous password. It is retried automatically",
            cause);
}

static void forget_failures(struct passwords *passwords)
{
    passwords->last_error[0] = '\0';
    passwords->failed_writes = 0;
    alarm_clear(passwords->upkeep.server->alarms, ALARM_PASSWORD_FAILED);
}

/* Compares the passwords with pg_authid and sets those that need it, unless `after_write` is
 * NULL. */
static void reconcile_passwords(struct passwords *passwords, const struct session_answer *answer,
                                session_done_fn *after_write)
{
    auto_text struct text sql = text_new(SQL_MAX);
    if (answer->code != ERR_OK) {
        report_failure(passwords, answer);
        return;
    }
    passwords->upkeep.due = MONO_NEVER;
    for (size_t at = 0; at < ROLES && (int)at < PQntuples(answer->result); at++)
        if (passwords_login(passwords, at) != NULL)
            reconcile_role_password(passwords, at, answer->result, &sql);
    if (sql.len > 0 && after_write == NULL) {
        restart_check(passwords, RETRY_MS);
    } else if (sql.len > 0) {
        /* Read the verifiers back in the same transaction, to get the ones just set. */
        add_verifier_query(passwords, &sql);
        session_run(passwords->upkeep.session, text_str(&sql), QUERY_MS, after_write, passwords);
    } else {
        forget_failures(passwords);
        if (mono_diff(passwords->upkeep.due, current_time(passwords)) > SOON_MS)
            session_close(passwords->upkeep.session);
    }
}

static void on_written(void *arg, const struct session_answer *answer)
{
    if (answer->code != ERR_OK)
        count_failed_write(arg, answer->err->text);
    reconcile_passwords(arg, answer, NULL);
}

static void on_verifiers_read(void *arg, const struct session_answer *answer)
{
    reconcile_passwords(arg, answer, on_written);
}

void passwords_check_if_due(struct passwords *passwords, const struct view *view)
{
    switch_if_not_streaming(passwords, view);
    if (upkeep_set_role(&passwords->upkeep, password_task_role(view)) || view->pg.state != PG_UP) {
        forget_failures(passwords);
        restart_check(passwords, SOON_MS);
    }
    if (!upkeep_is_due(&passwords->upkeep, view->now))
        return;
    auto_text struct text sql = text_new(SQL_MAX);
    add_verifier_query(passwords, &sql);
    session_run(passwords->upkeep.session, text_str(&sql), QUERY_MS, on_verifiers_read, passwords);
}

void passwords_update_config(struct passwords *passwords, struct config *config)
{
    struct config_postgresql *pg = &config->postgresql;
    struct config_login *const logins[ROLES] = { &pg->superuser, &pg->replication, &pg->rewind };
    for (size_t at = 0; at < ROLES; at++) {
        const struct config_login *former = passwords_login(passwords, at);
        if (former != NULL && !text_equal(former->password, logins[at]->password)) {
            if (accepted_password(passwords->accepted, former->username) == NULL)
                accepted_passwords_set(passwords->accepted, former->username, former->password,
                                       NULL);
            passwords->roles[at] = (struct role_state){ .try_new = false };
        }
    }
    for (size_t at = 0; at < ROLES; at++) {
        free(logins[at]->previous_password);
        logins[at]->previous_password = mem_strdup(previous_password_of(passwords, logins[at]));
    }
    passwords->pending_from = current_time(passwords);
    restart_check(passwords, 0);
}

void passwords_forget(struct passwords *passwords)
{
    accepted_passwords_clear(passwords->accepted);
    passwords->new_data = true;
    restart_check(passwords, 0);
}

struct passwords *passwords_new(const struct pg_server *server, struct pg_conf *conf)
{
    struct passwords *passwords = mem_struct(struct passwords);
    passwords->upkeep = (struct upkeep){ .server = server, .role = TASK_ROLE_FOLLOW };
    passwords->conf = conf;
    /* This session's commits do not wait for a synchronous standby (session_settings.c), because
     * the standby may need the new password to connect. */
    passwords->upkeep.session =
        pg_server_audited_session(server, "-c statement_timeout=4000" SESSION_SECRET);
    passwords->accepted = accepted_passwords_new(server->loop, server->paths.state_dir);
    conf_set_pgpass_callback(conf, fill_pgpass, passwords);
    return passwords;
}

struct passwords *passwords_free(struct passwords *passwords)
{
    if (passwords == NULL)
        return NULL;
    upkeep_done(&passwords->upkeep);
    accepted_passwords_free(passwords->accepted);
    free(passwords);
    return NULL;
}
