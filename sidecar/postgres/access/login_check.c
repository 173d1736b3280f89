#include "sidecar/postgres/access/login_check.h"

#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/mem.h"
#include "base/text.h"
#include "sidecar/core/health/login_fault.h"
#include "sidecar/core/health/stall.h"

enum {
    RETRY_MS = 1000,
    DETOUR_MS = 3000,   /* after this time, a login to the spare database may overtake it */
    DETOURS_MAX = 3,    /* of the probe, before they are reported */
    SLOW_MS = 6000,     /* a login that takes this long is reported */
    TIMEOUT_MS = 60000, /* long, because a backend that waits for a lock would outlive it */
};

enum { COL_OID, COL_ALLOWED, COL_INVALID, COL_OWN_LIBRARIES, COL_MAX };

struct login_check {
    const struct pg_server *server;
    struct pg_database_state *database;
    unsigned long database_oid; /* 0: not seen yet */
    struct session *as_client, *without_libraries, *in_spare;

    struct login_run {
        struct mono due, began_at;
        bool passed; /* the login that began then */
        enum login_fault fault;
        struct mono fault_since;
        char error[ERR_TEXT_MAX];
        enum login_fault suspected; /* while the other sessions find out how far it reaches */
        bool logged_in;             /* only the statement has failed, and not without libraries */
        bool may_be_confined;
        bool detoured;
    } run;
};

static void record_fault(struct login_check *check, enum login_fault fault, struct mono since)
{
    struct login_run *run = &check->run;
    if (fault != LOGIN_FAULT_NONE)
        run->due = mono_min(run->due, mono_add(run->began_at, RETRY_MS));
    if (fault != LOGIN_FAULT_NONE || run->fault != LOGIN_FAULT_NONE)
        pg_server_changed(check->server);
    if (fault != run->fault)
        run->fault_since = since;
    run->fault = fault;
}

static void log_in(struct login_check *check, struct session *session, session_done_fn *done)
{
    auto_free char *name = session_quote_literal(check->server->config->postgresql.database);
    auto_text struct text sql =
        text_newf(LIMIT_FILE,
                  "SELECT oid, datallowconn, datconnlimit = -2, %s"
                  " FROM (SELECT) AS one LEFT JOIN pg_database ON datname = %s",
                  session != check->without_libraries
                      ? "false"
                      : "EXISTS (SELECT FROM pg_db_role_setting"
                        " WHERE setdatabase IN (0, pg_database.oid)"
                        " AND (setrole = 0 OR pg_get_userbyid(setrole) = session_user)"
                        " AND setconfig::text LIKE '%session_preload_libraries=%')",
                  name);
    session_query(session,
                  &(struct session_query){ .sql = text_str(&sql),
                                           .columns = COL_MAX,
                                           .deadline = mono_add(check->run.began_at, TIMEOUT_MS),
                                           .done = done,
                                           .arg = check });
}

static bool is_true(const PGresult *row, int column)
{
    return PQgetvalue(row, 0, column)[0] == 't';
}

static void report_error(const struct login_check *check, const char *error)
{
    alarm_raise(
        check->server->alarms, ALARM_DATABASE_UNAVAILABLE,
        "database \"%s\" does not work: %.400s. Poolers, backups and declared roles need it; correct the cause in the server log",
        check->server->config->postgresql.database, error);
}

static void report_database(const struct login_check *check, const PGresult *row)
{
    auto_free char *name = session_quote_identifier(check->server->config->postgresql.database);
    auto_text struct text command = text_new(ALARM_TEXT_MAX);
    bool missing = PQgetisnull(row, 0, COL_OID) != 0, invalid = is_true(row, COL_INVALID);
    if (invalid)
        text_addf(&command, "DROP DATABASE %s, and then ", name);
    if (missing || invalid)
        text_addf(&command, "CREATE DATABASE %s", name);
    else
        text_addf(&command, "ALTER DATABASE %s ALLOW_CONNECTIONS true", name);
    alarm_raise(
        check->server->alarms, ALARM_DATABASE_UNAVAILABLE,
        "database %s %s; poolers, backups and declared roles need it. Connect to " SESSION_SPARE_DATABASE
        " on the primary and run %s",
        name, missing ? "does not exist" : "accepts no connections", text_str(&command));
}

static void record_login(struct login_check *check, const PGresult *row)
{
    unsigned long oid = strtoul(PQgetvalue(row, 0, COL_OID), NULL, 10);
    if (oid != 0) {
        check->database->recreations += check->database_oid != 0 && oid != check->database_oid;
        check->database_oid = oid;
    }
    check->database->unavailable = false;
    if (probe_state(check->server->probe)->detours >= DETOURS_MAX)
        report_error(check, "pgvigil's status query fails there");
    else
        alarm_clear(check->server->alarms, ALARM_DATABASE_UNAVAILABLE);
    record_fault(check, LOGIN_FAULT_NONE, check->run.began_at);
}

/* A fault that another database does not have is no stall. */
static void on_login_to_spare(void *arg, const struct session_answer *answer)
{
    struct login_check *check = arg;
    bool works = answer->code == ERR_OK;
    bool closed = login_fault_classify(answer->code, answer->sqlstate, answer->source_file,
                                       answer->err->text) == LOGIN_FAULT_ACCESS;
    bool confined = works || check->run.logged_in || (closed && check->run.may_be_confined);
    session_close(check->in_spare);
    check->database->unavailable = works;
    if (session_busy(check->as_client))
        return;
    if (works && (!is_true(answer->result, COL_ALLOWED) || is_true(answer->result, COL_INVALID)))
        report_database(check, answer->result);
    else if (confined)
        report_error(check, check->run.error);
    record_fault(check, confined ? LOGIN_FAULT_NONE : check->run.suspected, check->run.began_at);
}

/* A library that ALTER ROLE or ALTER DATABASE has set concerns only some clients. */
static void on_login_without_libraries(void *arg, const struct session_answer *answer)
{
    struct login_check *check = arg;
    check->run.logged_in &= answer->code == ERR_OK;
    if (answer->code == ERR_OK && is_true(answer->result, COL_OWN_LIBRARIES) &&
        !check->run.logged_in)
        record_login(check, answer->result);
    else
        log_in(check, check->in_spare, on_login_to_spare);
    session_close(check->without_libraries);
}

static void on_login(void *arg, const struct session_answer *answer)
{
    struct login_check *check = arg;
    struct login_run *run = &check->run;
    session_close(check->as_client);
    session_close(check->in_spare);
    run->passed = answer->code == ERR_OK;
    if (run->passed) {
        record_login(check, answer->result);
        return;
    }
    (void)text_copy(run->error, sizeof(run->error), answer->err->text);
    run->suspected = login_fault_classify(answer->code, answer->sqlstate, answer->source_file,
                                          answer->err->text);
    run->logged_in = answer->sent && answer->code == ERR_REFUSED && !answer->damage;
    run->may_be_confined =
        login_fault_may_be_confined(answer->sqlstate, answer->source_file, run->error);
    bool refused = run->suspected == LOGIN_FAULT_ACCESS && answer->code == ERR_REFUSED &&
                   !text_equal(answer->sqlstate, "28P01"); /* a wrong password */
    check->database->unavailable &= refused || answer->damage ||
                                    run->suspected == LOGIN_FAULT_SERVER ||
                                    run->suspected == LOGIN_FAULT_SLOW;
    if (refused || answer->damage)
        log_in(check, check->in_spare, on_login_to_spare);
    else if (run->suspected == LOGIN_FAULT_SERVER)
        log_in(check, check->without_libraries, on_login_without_libraries);
    else
        record_fault(check, run->suspected, run->began_at);
}

static bool is_logging_in(const struct login_check *check)
{
    return session_busy(check->as_client) || session_busy(check->without_libraries) ||
           session_busy(check->in_spare);
}

static void update_alarm(const struct login_check *check, int64_t after_ms)
{
    const struct pg_server *server = check->server;
    const struct login_run *run = &check->run;
    bool reported = alarm_active(server->alarms, ALARM_PROBE_FAILING) ||
                    alarm_active(server->alarms, ALARM_HBA_REJECTED);
    struct mono now = loop_now(server->loop);
    bool fails = run->fault != LOGIN_FAULT_NONE && mono_true_for(run->fault_since, now, after_ms);
    bool slow = is_logging_in(check) && mono_true_for(run->began_at, now, SLOW_MS);
    if (reported || !(fails || slow))
        alarm_clear(server->alarms, ALARM_LOGIN_FAILING);
    else if (!fails || run->fault == LOGIN_FAULT_SLOW)
        alarm_raise(server->alarms, ALARM_LOGIN_FAILING,
                    "a login takes over %d s; check the load, and pg_locks for locked catalogs",
                    SLOW_MS / 1000);
    else if (run->fault == LOGIN_FAULT_EXHAUSTED)
        alarm_raise(server->alarms, ALARM_LOGIN_FAILING,
                    "new sessions fail for lack of processes, memory or files: %.400s. Reduce the "
                    "clients' connections or raise the limit; a failover would not help",
                    run->error);
    else if (run->fault != LOGIN_FAULT_ACCESS)
        alarm_raise(server->alarms, ALARM_LOGIN_FAILING,
                    "new sessions fail: %.400s. See the server log", run->error);
    else
        alarm_raise(server->alarms, ALARM_LOGIN_FAILING,
                    "pgvigil cannot log in, and could not manage this server after a restart: "
                    "%.400s. If the password was changed, set the configured one with \"\\password "
                    "%s\" in psql on the primary, or update postgresql.authentication",
                    run->error, server->config->postgresql.superuser.username);
}

void login_check_update(struct login_check *check, const struct policy *policy,
                        struct stall_facts *facts)
{
    struct login_run *run = &check->run;
    struct mono now = loop_now(check->server->loop);
    const struct probe_state *probe = probe_state(check->server->probe);
    if (check->server->state == PG_STOPPING) {
        login_check_reset(check);
    } else if (!is_logging_in(check) && !mono_before(now, run->due) &&
               (probe->answered || run->fault != LOGIN_FAULT_NONE ||
                alarm_active(check->server->alarms, ALARM_PROBE_FAILING))) {
        run->began_at = now;
        run->due = mono_add(now, stall_test_interval_ms(policy));
        run->detoured = run->passed = false;
        log_in(check, check->as_client, on_login);
    } else if (session_busy(check->as_client) && !run->detoured &&
               mono_true_for(run->began_at, now, DETOUR_MS)) {
        run->detoured = true;
        log_in(check, check->in_spare, on_login_to_spare);
    }
    update_alarm(check, policy->ttl_ms / 2);
    facts->one_database = alarm_active(check->server->alarms, ALARM_DATABASE_UNAVAILABLE);
    facts->login_since = run->fault == LOGIN_FAULT_SERVER ? run->fault_since : (struct mono){ 0 };
    facts->restart_repairs = login_fault_ends_with_restart(run->error);
}

struct mono login_check_began_at(const struct login_check *check)
{
    return check->run.began_at;
}

bool login_check_passed(const struct login_check *check)
{
    return check->run.passed;
}

void login_check_expedite(struct login_check *check)
{
    check->run.due = (struct mono){ 0 };
}

void login_check_reset(struct login_check *check)
{
    session_close(check->as_client);
    session_close(check->without_libraries);
    session_close(check->in_spare);
    check->run = (struct login_run){ .fault = LOGIN_FAULT_NONE };
    alarm_clear(check->server->alarms, ALARM_LOGIN_FAILING);
    alarm_clear(check->server->alarms, ALARM_DATABASE_UNAVAILABLE);
}

struct login_check *login_check_new(const struct pg_server *server,
                                    struct pg_database_state *database)
{
    struct login_check *check = mem_struct(struct login_check);
    check->server = server;
    check->database = database;
    check->as_client =
        pg_server_session_with_options(server, (struct session_options){ .preloads = true });
    check->in_spare = pg_server_session_with_options(
        server, (struct session_options){ .preloads = true, .database = SESSION_SPARE_DATABASE });
    check->without_libraries = pg_server_session(server, NULL);
    return check;
}

struct login_check *login_check_free(struct login_check *check)
{
    if (check == NULL)
        return NULL;
    session_free(check->as_client);
    session_free(check->without_libraries);
    session_free(check->in_spare);
    free(check);
    return NULL;
}
