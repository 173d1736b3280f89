#include "sidecar/postgres/probe/session.h"

#include <assert.h>
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "postgres/session_settings.h"
#include "sidecar/core/health/login_fault.h"
#include "sidecar/postgres/datadir/paths.h"

/* The states are passed in this order, and a finished query returns to SESSION_IDLE. A failure in
 * any state leads to SESSION_CLOSED. */
enum session_state {
    SESSION_CLOSED,
    SESSION_CONNECTING,
    SESSION_IDLE,
    SESSION_SENDING,
    SESSION_READING
};

/* What a non-blocking step is waiting for. */
enum want { WANT_READ, WANT_WRITE, WANT_BOTH, WANT_NOTHING, FAILED };

enum { MAX_KEYWORDS = 24, SQL_MAX = 1 << 16 };

/* CREATE DATABASE waits only 5 s for sessions to leave its template. A connection to the spare
 * database is therefore closed once it has this age and is briefly idle. */
enum { SPARE_LIFETIME_MS = 2000, SPARE_IDLE_MS = 20 };

struct session {
    struct loop *loop;
    const char *host, *database;
    const int *port, *known_version;
    char *application_name, *settings;
    const struct config *const *config;
    bool replication, creates_objects, converts, preloads, observes, audited;
    const bool *database_fails;
    bool spare_is_next;
    bool worked; /* the last query has succeeded, so an open connection is worth keeping */
    bool use_spare_database;    /* by this attempt or connection */
    bool as_walsender;          /* max_connections is exhausted: connect as a WAL sender */
    bool is_walsender;          /* the last connection was made so */
    bool use_previous_password; /* this attempt logs in with the previous password */
    int version;                /* the server's version at the last connection; 0: not known */
    session_lost_fn *lost;
    void *lost_arg;

    enum session_state state;
    PGconn *conn;
    struct source *socket;
    struct source *deadline;
    struct source *begin;
    unsigned connections;
    struct mono connected_at;

    bool busy;
    bool sent;
    bool timed_out;
    bool interrupted;           /* the server has canceled a statement; see resume_interrupts */
    struct session_query query; /* while `busy`; its `sql` is the copy below */
    char *sql;
    char *prepared; /* the SQL of this connection's prepared statement; NULL: none */
    PGresult *result;
};

static void on_socket(void *arg, int events);
static void on_deadline(void *arg);
static void advance_session(void *arg);

struct session *session_new(struct loop *loop, const struct session_options *options,
                            session_lost_fn *lost, void *arg)
{
    struct session *session = mem_struct(struct session);
    session->loop = loop;
    session->host = options->host;
    session->database = options->database;
    session->application_name = mem_strdup(options->application_name);
    session->settings = mem_strdup(options->settings);
    session->port = options->port;
    session->known_version = options->known_version;
    session->config = options->config;
    session->replication = options->replication;
    session->creates_objects = options->creates_objects;
    session->converts = options->converts;
    session->preloads = options->preloads;
    session->observes = options->observes;
    session->audited = options->audited;
    session->database_fails = options->database_fails;
    session->lost = lost;
    session->lost_arg = arg;
    session->deadline = loop_timer(loop, on_deadline, session);
    session->begin = loop_defer(loop, advance_session, session);
    return session;
}

struct session *session_free(struct session *session)
{
    if (session == NULL)
        return NULL;
    session_close(session);
    source_free(session->deadline);
    source_free(session->begin);
    free(session->application_name);
    free(session->settings);
    free(session);
    return NULL;
}

static void disconnect(struct session *session)
{
    session->socket = source_free(session->socket); /* before libpq closes the descriptor */
    PQclear(session->result);
    session->result = NULL;
    PQfinish(session->conn);
    session->conn = NULL;
    free(session->prepared);
    session->prepared = NULL;
    session->state = SESSION_CLOSED;
}

static void reset_query(struct session *session)
{
    session->busy = false;
    session->sent = false;
    session->timed_out = false;
    session->interrupted = false;
    source_disarm(session->deadline);
    free(session->sql);
    session->sql = NULL;
}

void session_close(struct session *session)
{
    reset_query(session);
    disconnect(session);
}

void session_switch_database(struct session *session)
{
    session->spare_is_next = !session->use_spare_database;
    session_close(session);
}

bool session_uses_spare_database(const struct session *session)
{
    return session->use_spare_database;
}

bool session_is_walsender(const struct session *session)
{
    return session->is_walsender;
}

static bool works_in_any_database(const struct session *session)
{
    return session->database == NULL && !session->creates_objects && !session->preloads;
}

bool session_busy(const struct session *session)
{
    return session->busy;
}

int session_backend_pid(const struct session *session)
{
    bool connected = session->state == SESSION_IDLE || session->state == SESSION_SENDING ||
                     session->state == SESSION_READING;
    return connected ? PQbackendPID(session->conn) : 0;
}

unsigned session_connections(const struct session *session)
{
    return session->connections;
}

static void log_notice(void *, const PGresult *notice)
{
    log_debug("postgres: %s", PQresultErrorField(notice, PG_DIAG_MESSAGE_PRIMARY));
}

struct keywords {
    size_t n;
    const char *name[MAX_KEYWORDS + 1];
    const char *value[MAX_KEYWORDS + 1];
};

static void add_keyword(struct keywords *keywords, const char *name, const char *value)
{
    if (value == NULL)
        return;
    assert(keywords->n < MAX_KEYWORDS);
    keywords->name[keywords->n] = name;
    keywords->value[keywords->n] = value;
    keywords->n++;
}

static void add_login_keywords(struct keywords *keywords, const struct config_login *login,
                               bool local)
{
    add_keyword(keywords, "user", login->username);
    /* Never NULL, or libpq would read the password file. */
    add_keyword(keywords, "password", login->password != NULL ? login->password : "");
    add_keyword(keywords, "sslmode", local ? "disable" : login->sslmode);
    add_keyword(keywords, "sslkey", login->sslkey);
    add_keyword(keywords, "sslcert", login->sslcert);
    add_keyword(keywords, "sslpassword", login->sslpassword);
    add_keyword(keywords, "sslrootcert", login->sslrootcert);
    add_keyword(keywords, "sslcrl", login->sslcrl);
    add_keyword(keywords, "sslcrldir", login->sslcrldir);
    if (!local && PQlibVersion() >= 170000)
        add_keyword(keywords, "sslnegotiation", login->sslnegotiation);
    /* Kerberos libraries block, so GSS encryption is off unless it is configured. */
    add_keyword(keywords, "gssencmode", login->gssencmode != NULL ? login->gssencmode : "disable");
    add_keyword(keywords, "krbsrvname", login->krbsrvname);
    add_keyword(keywords, "channel_binding", login->channel_binding);
}

static enum want connect_start(struct session *session)
{
    const struct config_postgresql *pg = &(*session->config)->postgresql;
    struct keywords keywords = { .n = 0 };
    bool local = session->host[0] == '/';
    char port[12];
    auto_text struct text options = text_new(SESSION_SETTINGS_MAX);
    if (session->version == 0 && session->known_version != NULL)
        session->version = *session->known_version;
    enum session_level level = session->preloads ? SESSION_LOGIN_TEST : SESSION_SUPERUSER;
    if (session->observes)
        session_settings_of_observer(level, session->version, &options);
    else
        session_settings(level, session->version, &options);
    text_addf(&options, " %s", session->settings != NULL ? session->settings : "");
    text_add(&options, session->audited ? "" : " -c pgaudit.log=none -c pgaudit.role=");
    text_add(&options, works_in_any_database(session) ? SESSION_NO_LOADER : "");
    snprintf(port, sizeof(port), "%d", *session->port);
    char name[LIMIT_URL];
    bool named = !local && config_listen_host_name(pg->listen, name);
    add_keyword(&keywords, "host", named ? name : local_tls_host_name(session->host));
    add_keyword(&keywords, "hostaddr",
                local ? NULL : session->host); /* the name is not looked up */
    add_keyword(&keywords, "port", port);
    const char *database = session->database != NULL ? session->database : pg->database;
    add_keyword(&keywords, "dbname",
                session->use_spare_database ? SESSION_SPARE_DATABASE : database);
    add_keyword(&keywords, "application_name", session->application_name);
    add_keyword(&keywords, "options", text_str(&options));
    add_keyword(&keywords, "replication",
                session->replication || session->as_walsender ? "database" : NULL);
    add_keyword(&keywords, "client_encoding", session->converts ? "UTF8" : "SQL_ASCII");
    struct config_login login = pg->superuser;
    if (session->use_previous_password && login.previous_password != NULL)
        login.password = login.previous_password;
    add_login_keywords(&keywords, &login, local);
    session->conn = PQconnectStartParams(keywords.name, keywords.value, 0);
    if (session->conn == NULL)
        abort(); /* out of memory, handled as in mem_new */
    session->state = SESSION_CONNECTING;
    if (PQstatus(session->conn) == CONNECTION_BAD)
        return FAILED;
    /* Only verbose messages include the SQLSTATE of a refused connection. */
    PQsetErrorVerbosity(session->conn, PQERRORS_VERBOSE);
    PQsetNoticeReceiver(session->conn, log_notice, NULL);
    return WANT_WRITE;
}

static enum want finish_connect(struct session *session)
{
    session->connections++;
    session->connected_at = loop_now(session->loop);
    session->is_walsender = session->as_walsender;
    session->as_walsender = false; /* the next connection is tried as a normal one first */
    session->state = SESSION_IDLE;
    PQsetErrorVerbosity(session->conn, PQERRORS_DEFAULT);
    return PQsetnonblocking(session->conn, 1) == 0 ? WANT_NOTHING : FAILED;
}

static enum want connect_step(struct session *session)
{
    PostgresPollingStatusType status = PQconnectPoll(session->conn);
    int version = PQserverVersion(session->conn);
    if (status == PGRES_POLLING_FAILED) { /* a login trigger fails after the version was reported */
        const char *reported = PQparameterStatus(session->conn, "server_version");
        version = reported != NULL ? (int)strtol(reported, NULL, 10) * 10000 : 0;
    }
    /* A server refuses parameters that it does not know, so the first connection omits newer
     * ones. */
    if ((status == PGRES_POLLING_OK || status == PGRES_POLLING_FAILED) &&
        version > session->version && session_settings_differ(session->version, version)) {
        session->version = version;
        disconnect(session);
        return connect_start(session);
    }
    switch (status) {
    case PGRES_POLLING_READING:
        return WANT_READ;
    case PGRES_POLLING_WRITING:
        return WANT_WRITE;
    case PGRES_POLLING_OK:
        return finish_connect(session);
    case PGRES_POLLING_ACTIVE:
    case PGRES_POLLING_FAILED:
        return FAILED;
    }
    return FAILED;
}

static enum want send_step(struct session *session)
{
    int rc = PQflush(session->conn);
    if (rc < 0)
        return FAILED;
    if (rc > 0) {
        if (PQconsumeInput(session->conn) == 0)
            return FAILED;
        return WANT_BOTH;
    }
    session->state = SESSION_READING;
    return WANT_READ;
}

/* Runs the query through SQL PREPARE, because a WAL sender lacks the extended query protocol. */
static int send_prepared(struct session *session)
{
    if (session->prepared != NULL && strcmp(session->prepared, session->sql) == 0)
        return PQsendQuery(session->conn, "EXECUTE again");
    auto_text struct text sql =
        text_newf(SQL_MAX, "DEALLOCATE ALL; PREPARE again AS %s; EXECUTE again", session->sql);
    return PQsendQuery(session->conn, text_str(&sql));
}

static enum want query_start(struct session *session)
{
    session->sent = true;
    if ((session->query.prepare ? send_prepared(session)
                                : PQsendQuery(session->conn, session->sql)) == 0)
        return FAILED;
    session->state = SESSION_SENDING;
    return send_step(session);
}

/* A backend that has canceled a statement leaves its other interrupts unhandled until the next one
 * arrives. DROP DATABASE and its replay would wait for it indefinitely, at their ProcSignalBarrier.
 * The second statement starts a timer, which is such an interrupt. Closing the connection would work
 * too, but the lock that caused a timeout may block every login. */
static enum want resume_interrupts(struct session *session)
{
    session->interrupted = false;
    if (PQsendQuery(session->conn, "SET LOCAL client_connection_check_interval = 1;"
                                   "SET LOCAL client_connection_check_interval = 0") == 0)
        return FAILED;
    session->state = SESSION_SENDING;
    return send_step(session);
}

/* True for a cancel request, a statement or lock timeout, and a recovery conflict. */
static bool is_cancellation(const PGresult *result)
{
    const char *sqlstate = PQresultErrorField(result, PG_DIAG_SQLSTATE);
    return sqlstate != NULL && (text_equal(sqlstate, "57014") || text_equal(sqlstate, "55P03") ||
                                text_starts_with(sqlstate, "40"));
}

static bool is_error(const PGresult *result)
{
    ExecStatusType status = PQresultStatus(result);
    return status != PGRES_TUPLES_OK && status != PGRES_COMMAND_OK;
}

/* Several statements give several results. Keeps the first error, or else the last result. */
static void keep_result(struct session *session, PGresult *result)
{
    if (strcmp(PQcmdStatus(result), "PREPARE") == 0) {
        free(session->prepared);
        session->prepared = mem_strdup(session->sql);
    }
    session->interrupted |= is_cancellation(result);
    if (session->result != NULL && is_error(session->result)) {
        PQclear(result);
        return;
    }
    PQclear(session->result);
    session->result = result;
}

static enum want send_messages(struct session *session)
{
    for (size_t i = 0; i < session->query.n_messages; i++)
        if (PQputCopyData(session->conn, session->query.messages[i].bytes,
                          (int)session->query.messages[i].len) != 1)
            return FAILED;
    if (PQputCopyEnd(session->conn, NULL) != 1)
        return FAILED;
    session->state = SESSION_SENDING;
    return send_step(session);
}

/* Discards COPY data. Returns WANT_NOTHING when the stream has ended and results follow. */
static enum want skip_stream(struct session *session)
{
    char *data;
    int len;
    while ((len = PQgetCopyData(session->conn, &data, 1)) > 0)
        PQfreemem(data);
    return len == 0 ? WANT_READ : len == -1 ? WANT_NOTHING : FAILED;
}

static enum want read_step(struct session *session)
{
    if (PQconsumeInput(session->conn) == 0)
        return FAILED;
    while (PQisBusy(session->conn) == 0) {
        PGresult *result = PQgetResult(session->conn);
        if (result == NULL && session->interrupted)
            return resume_interrupts(session);
        if (result == NULL) {
            session->state = SESSION_IDLE;
            return WANT_NOTHING;
        }
        ExecStatusType status = PQresultStatus(result);
        if (status == PGRES_COPY_BOTH || status == PGRES_COPY_OUT) {
            PQclear(result);
            enum want want =
                status == PGRES_COPY_BOTH ? send_messages(session) : skip_stream(session);
            if (want != WANT_NOTHING)
                return want;
            continue;
        }
        keep_result(session, result);
        if (PQstatus(session->conn) == CONNECTION_BAD)
            return FAILED;
    }
    return WANT_READ;
}

/* Extracts the SQLSTATE from libpq's verbose message, such as "FATAL:  57P03: the database system
 * is starting up". It is not available in any other way for a refused connection. */
static void find_sqlstate(const char *text, char ret_sqlstate[6])
{
    for (const char *at = strstr(text, ":  "); at != NULL; at = strstr(at + 1, ":  ")) {
        const char *code = at + 3;
        size_t len = 0;
        while (len < 5 && (isdigit((unsigned char)code[len]) || isupper((unsigned char)code[len])))
            len++;
        if (len == 5 && code[5] == ':') {
            memcpy(ret_sqlstate, code, 5);
            ret_sqlstate[5] = '\0';
            return;
        }
    }
}

/* Sets `err` to the first line of `text`, which leaves out libpq's LOCATION line. */
static enum err_code set_error_from_first_line(struct err *err, enum err_code code,
                                               const char *text)
{
    return err_set(err, code, "%.*s", (int)strcspn(text, "\n"), text);
}

static void complete_query(struct session *session, struct session_answer *answer, struct err *err)
{
    PGresult *result = session->result;
    session->result = NULL;
    answer->sent = session->sent;
    session->worked = answer->code == ERR_OK;
    reset_query(session);
    if (session->use_spare_database && session->state == SESSION_IDLE)
        source_arm_at(session->deadline,
                      mono_max(mono_add(session->connected_at, SPARE_LIFETIME_MS),
                               mono_add(loop_now(session->loop), SPARE_IDLE_MS)));
    answer->err = err;
    /* The callback may free the session or begin the next query. */
    session->query.done(session->query.arg, answer);
    PQclear(result);
}

/* Retries as a WAL sender after "too many connections". Since PostgreSQL 12, WAL senders do not
 * count against max_connections, and they accept SQL. */
static bool try_as_walsender(struct session *session)
{
    char sqlstate[6] = "";
    if (session->state != SESSION_CONNECTING || session->timed_out || session->replication)
        return false;
    find_sqlstate(PQerrorMessage(session->conn), sqlstate);
    session->as_walsender = !session->as_walsender && strcmp(sqlstate, "53300") == 0;
    if (session->as_walsender)
        disconnect(session);
    return session->as_walsender;
}

/* Retries a refused login with the previous password, which is still valid early in a rotation. */
static bool try_previous_password(struct session *session)
{
    char sqlstate[6] = "";
    if (session->state != SESSION_CONNECTING)
        return false;
    find_sqlstate(PQerrorMessage(session->conn), sqlstate);
    if (session->use_previous_password || strcmp(sqlstate, "28P01") != 0 ||
        (*session->config)->postgresql.superuser.previous_password == NULL)
        return false;
    session->use_previous_password = true;
    disconnect(session);
    return true;
}

/* Retries in the spare database if the configured one is missing (3D000), invalid or closed to
 * connections (55000), or damaged. */
static bool try_spare_database(struct session *session)
{
    char sqlstate[6] = "";
    if (session->state != SESSION_CONNECTING || !works_in_any_database(session) ||
        session->use_spare_database)
        return false;
    find_sqlstate(PQerrorMessage(session->conn), sqlstate);
    if (strcmp(sqlstate, "3D000") != 0 && strcmp(sqlstate, "55000") != 0 &&
        !login_fault_is_damage(sqlstate, PQerrorMessage(session->conn)))
        return false;
    session->use_spare_database = true;
    disconnect(session);
    return true;
}

static void copy_error_fields(const PGresult *result, struct session_answer *answer)
{
    const char *state = PQresultErrorField(result, PG_DIAG_SQLSTATE);
    const char *file = PQresultErrorField(result, PG_DIAG_SOURCE_FILE);
    text_copy(answer->sqlstate, sizeof(answer->sqlstate), state != NULL ? state : "");
    text_copy(answer->source_file, sizeof(answer->source_file), file != NULL ? file : "");
}

/* A verbose message ends with a line such as "LOCATION:  mdopenfork, md.c:652". */
static void find_source_file(const char *text, struct session_answer *answer)
{
    const char *line = strstr(text, "\nLOCATION:  ");
    if (line != NULL)
        (void)sscanf(line, " LOCATION: %*[^,], %31[^:]", answer->source_file);
}

static void report_connection_failure(struct session *session)
{
    struct session_answer answer = { .code = ERR_UNREACHABLE };
    struct err err = { .code = ERR_OK };
    const char *text = session->conn != NULL ? PQerrorMessage(session->conn) : "";
    if (session->result != NULL && is_error(session->result)) {
        /* The server sent an error, such as 57P01, before it closed the connection. */
        copy_error_fields(session->result, &answer);
        text = PQresultErrorMessage(session->result);
    } else if (session->state == SESSION_CONNECTING) {
        find_sqlstate(text, answer.sqlstate);
        find_source_file(text, &answer);
    }
    /* Unknown parameter: the server is older than the cached version, so detect it again. */
    if (strcmp(answer.sqlstate, "42704") == 0)
        session->version = 0;
    if (session->timed_out)
        answer.code = ERR_TIMEOUT;
    else if (answer.sqlstate[0] != '\0')
        answer.code = ERR_REFUSED;
    if (session->timed_out)
        text = "timed out waiting for a response";
    answer.damage = login_fault_is_damage(answer.sqlstate, text);
    set_error_from_first_line(&err, answer.code, text);
    disconnect(session);
    complete_query(session, &answer, &err);
}

static void report_query_result(struct session *session)
{
    struct session_answer answer = { .code = ERR_OK, .result = session->result };
    struct err err = { .code = ERR_OK };
    if (session->result == NULL) {
        answer.code = err_set(&err, ERR_PROTOCOL, "no result");
    } else if (is_error(session->result)) {
        copy_error_fields(session->result, &answer);
        answer.damage =
            login_fault_is_damage(answer.sqlstate, PQresultErrorMessage(session->result));
        answer.code =
            set_error_from_first_line(&err, ERR_REFUSED, PQresultErrorMessage(session->result));
    } else if (session->query.columns > 0 &&
               (PQntuples(session->result) != 1 ||
                PQnfields(session->result) < session->query.columns)) {
        answer.code =
            err_set(&err, ERR_PROTOCOL, "%d rows of %d columns instead of one of %d",
                    PQntuples(session->result), PQnfields(session->result), session->query.columns);
    }
    if (answer.code != ERR_OK)
        answer.result = NULL;
    complete_query(session, &answer, &err);
}

/* ---- state machine ---- */

/* Runs the I/O of the current state. While it connects, libpq may replace the socket (TLS refused,
 * next address), so the socket is removed from the loop before each PQconnectPoll. */
static enum want run_state_step(struct session *session)
{
    switch (session->state) {
    case SESSION_CLOSED:
        return connect_start(session);
    case SESSION_CONNECTING:
        session->socket = source_free(session->socket);
        return connect_step(session);
    case SESSION_IDLE:
        return query_start(session);
    case SESSION_SENDING:
        return send_step(session);
    case SESSION_READING:
        return read_step(session);
    }
    return FAILED;
}

static void wait_for_socket(struct session *session, int interest)
{
    if (session->socket == NULL)
        session->socket =
            loop_fd(session->loop, PQsocket(session->conn), interest, on_socket, session);
    else
        source_set_interest(session->socket, interest);
}

static void advance_session(void *arg)
{
    struct session *session = arg;
    while (session->busy) {
        switch (run_state_step(session)) {
        case WANT_READ:
            wait_for_socket(session, LOOP_READ);
            return;
        case WANT_WRITE:
            wait_for_socket(session, LOOP_WRITE);
            return;
        case WANT_BOTH:
            wait_for_socket(session, LOOP_READ | LOOP_WRITE);
            return;
        case FAILED:
            if (try_previous_password(session) || try_spare_database(session) ||
                try_as_walsender(session))
                continue;
            report_connection_failure(session);
            return;
        case WANT_NOTHING:
            break;
        }
        wait_for_socket(session, LOOP_READ);
        if (session->state == SESSION_IDLE && session->sent) {
            report_query_result(session);
            return;
        }
    }
}

static void on_socket(void *arg, int)
{
    struct session *session = arg;
    if (session->busy) {
        advance_session(session);
        return;
    }
    /* Input on an idle connection is a notice, or the server closing it. */
    if (PQconsumeInput(session->conn) != 0 && PQstatus(session->conn) == CONNECTION_OK)
        return;
    disconnect(session);
    if (session->lost != NULL)
        session->lost(session->lost_arg);
}

static void on_deadline(void *arg)
{
    struct session *session = arg;
    if (!session->busy) { /* SPARE_LIFETIME_MS is over */
        disconnect(session);
        return;
    }
    session->timed_out = true;
    report_connection_failure(session);
}

void session_query(struct session *session, const struct session_query *query)
{
    assert(!session->busy);
    assert(strlen(query->sql) < SQL_MAX);
    session->busy = true;
    session->use_previous_password = false;
    session->use_spare_database &= session->state != SESSION_CLOSED;
    bool avoided =
        session->spare_is_next || (session->database_fails != NULL && *session->database_fails);
    if (avoided && (session->state == SESSION_CLOSED || !session->worked) &&
        works_in_any_database(session) && !session->use_spare_database) {
        disconnect(session);
        session->use_spare_database = true;
    }
    session->spare_is_next = false;
    session->query = *query;
    session->query.sql = session->sql = mem_strdup(query->sql);
    source_arm_at(session->deadline, query->deadline);
    source_trigger(session->begin);
}

void session_run(struct session *session, const char *sql, int64_t timeout_ms,
                 session_done_fn *done, void *arg)
{
    struct mono deadline = mono_add(loop_now(session->loop), timeout_ms);
    session_query(session, &(struct session_query){
                               .sql = sql, .deadline = deadline, .done = done, .arg = arg });
}

char *session_scram_verifier(const struct session *session, const char *user, const char *password)
{
    if (session_backend_pid(session) == 0)
        return NULL;
    char *encrypted = PQencryptPasswordConn(session->conn, password, user, "scram-sha-256");
    char *copy = mem_strdup(encrypted);
    PQfreemem(encrypted);
    return copy;
}

static char *quote(const char *text, char quote_char, const char *prefix)
{
    char *quoted = mem_new(2 * strlen(text) + strlen(prefix) + 3);
    char *to = stpcpy(quoted, prefix);
    *to++ = quote_char;
    for (; *text != '\0'; text++) {
        if (*text == quote_char || (*text == '\\' && quote_char == '\''))
            *to++ = *text;
        *to++ = *text;
    }
    *to++ = quote_char;
    return quoted;
}

char *session_quote_literal(const char *text)
{
    return quote(text, '\'', strchr(text, '\\') != NULL ? " E" : "");
}

char *session_quote_identifier(const char *text)
{
    return quote(text, '"', "");
}

void session_copy_column(const PGresult *result, int column, char *ret_text, size_t size)
{
    text_copy(ret_text, size, PQgetvalue(result, 0, column));
}
