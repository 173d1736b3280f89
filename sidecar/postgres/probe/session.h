#pragma once
/* A non-blocking libpq connection on the event loop that runs one query at a time. It connects when
 * a query needs it, also after a lost connection, but never repeats a query. If clients hold all of
 * max_connections, it connects as a WAL sender. There is no pool, and no transaction spans several
 * calls.
 *
 * Text passes unconverted by default. Shared catalogs hold names in the encoding of whichever
 * database created them, so any conversion can fail, and a login must give them as they are stored.
 *
 * If the configured database does not work, it uses SESSION_SPARE_DATABASE.
 *
 * Host names are not resolved, because libpq would block: the host is a socket directory or an IP
 * address. */
#include <libpq-fe.h>

#include "base/err.h"
#include "base/instant.h"
#include "base/limits.h"
#include "loop/loop.h"
#include "settings/config.h"

#define SESSION_SPARE_DATABASE "template1"
/* Begins a routine query of an audited session. */
#define SESSION_UNAUDITED "SET LOCAL pgaudit.log = 'none'; SET LOCAL pgaudit.role = '';"
/* In PL/pgSQL: removes what the superuser's default privileges have granted on new objects. `acls`
 * is a query for their owners and ACLs. */
#define SESSION_REVOKE(objects, acls)                                                              \
    " EXECUTE 'REVOKE ALL ON " objects " FROM PUBLIC' || (SELECT coalesce("                        \
    "string_agg(DISTINCT ', ' || grantee::regrole, ''), '') FROM (" acls ") o (holder, acl),"      \
    " aclexplode(acl) WHERE grantee NOT IN (0, holder));"
#define SESSION_REVOKE_DEFAULTS(schema)                                                            \
    SESSION_REVOKE("SCHEMA " schema,                                                               \
                   "SELECT nspowner, nspacl FROM pg_namespace WHERE nspname = '" schema "'")
/* For a session that sends verifiers, which pg_stat_activity would show to pg_monitor. */
#define SESSION_SECRET " -c track_activities=off"

struct session;

struct session_options {
    /* These three are borrowed and read at each connection attempt, because a restart may change
     * the server's address, and a reload the password. */
    const char *host; /* a Unix socket directory or an IP address */
    const int *port;
    /* Supplies the database and the superuser's credentials, which are never logged. */
    const struct config *const *config;
    const char *database;         /* borrowed; NULL: the configuration's */
    const char *application_name; /* never a member's name, which only its standby may use (S7) */
    const char *settings;         /* "-c name=value …", overrides session_settings.h; may be NULL */
    bool replication;             /* replication=database: SQL and IDENTIFY_SYSTEM */
    bool creates_objects; /* never uses the spare database, which new databases are copied from */
    bool converts;        /* its SQL has a user's UTF-8 text, so client_encoding is UTF8 */
    bool preloads;        /* loads session_preload_libraries, as a client does */
    bool observes;        /* it never writes, and keeps the server's synchronous_commit */
    bool audited;         /* it makes changes, so pgaudit's settings apply */
    const bool *database_fails; /* borrowed, or NULL: use the spare database while it is true */
    /* Borrowed, or NULL: the running server's version, or 0. Without it, the first login is made twice. */
    const int *known_version;
};

struct session_answer {
    /* ERR_OK, ERR_TIMEOUT, ERR_UNREACHABLE (no response from a server), ERR_REFUSED (an error from
     * the server, also while connecting) or ERR_PROTOCOL. */
    enum err_code code;
    const struct err *err;
    const PGresult *result; /* with ERR_OK; borrowed during the callback */
    char sqlstate[6];       /* the server's SQLSTATE, such as "53300"; "" if it sent none */
    char source_file[32];   /* in which the server raised that error, such as "md.c"; or "" */
    bool damage;            /* the error shows damaged files (login_fault_is_damage) */
    bool sent;              /* the query was sent, so it may have been executed */
};

typedef void session_done_fn(void *arg, const struct session_answer *answer);
typedef void session_lost_fn(void *arg);

struct session_message {
    const void *bytes;
    size_t len;
};

enum { SESSION_ANY = 0 }; /* for session_query.columns: accept a result of any shape */

struct session_query {
    const char *sql; /* copied */
    /* Runs `sql`, a frequently repeated SELECT, as a prepared statement, because planning is most
     * of its cost. A connection keeps only the last such statement. */
    bool prepare;
    /* If the command starts streaming, these are sent and the stream is ended. Borrowed until
     * `done`. */
    const struct session_message *messages;
    size_t n_messages;
    /* The result must be one row with at least this many columns; any other gives ERR_PROTOCOL. */
    int columns;
    struct mono deadline; /* covers both connecting and the query */
    /* called once, from the loop; not after session_free or session_close */
    session_done_fn *done;
    void *arg;
};

/* Copies application_name and settings. `lost` (may be NULL) is called when the server closes an
 * idle connection. */
struct session *session_new(struct loop *loop, const struct session_options *options,
                            session_lost_fn *lost, void *arg);
struct session *session_free(struct session *session);

/* Starts a query, connecting first if necessary. The session must not be busy. */
void session_query(struct session *session, const struct session_query *query);
/* Like session_query, with a timeout instead of a deadline, and for a result of any shape. */
void session_run(struct session *session, const char *sql, int64_t timeout_ms,
                 session_done_fn *done, void *arg);
bool session_busy(const struct session *session);
/* Closes the connection and drops a running query without calling `done`. The server continues the
 * query until it notices. */
void session_close(struct session *session);
/* Makes the next query connect to the spare database, unless the last one ran there. */
void session_switch_database(struct session *session);
bool session_uses_spare_database(const struct session *session);
/* True if the last connection took a WAL sender's place for lack of a client's. */
bool session_is_walsender(const struct session *session);
/* Returns the backend's PID, or 0 while not connected. */
int session_backend_pid(const struct session *session);
/* Returns the number of connections made so far, so that a caller can detect a reconnect. */
unsigned session_connections(const struct session *session);

/* Returns the SCRAM verifier of a password, so that the password itself is never sent, or NULL
 * while not connected. The caller frees it. */
char *session_scram_verifier(const struct session *session, const char *user, const char *password);

/* These quote `text` for SQL. The caller frees the result. */
char *session_quote_literal(const char *text);
char *session_quote_identifier(const char *text);
/* Copies a column of the first row into `ret_text`, truncating it. SQL NULL gives "". */
void session_copy_column(const PGresult *result, int column, char *ret_text, size_t size);
