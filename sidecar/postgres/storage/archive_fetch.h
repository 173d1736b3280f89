#pragma once
/* Runs restore_command for one file where PostgreSQL runs, and examines what it delivers. */
#include "sidecar/core/remote/fetch.h"
#include "sidecar/postgres/server.h"

struct archive_fetch;

struct archive_fetch_spec {
    const struct pg_server *server;
    /* An idle session of the server, which then runs the command; NULL: the guard does. */
    struct session *session;
    const char *purpose; /* a word that no concurrent fetch has */
    const char *command, *name;
    bool spooled;       /* this member's copy is in the spool instead of pg_wal */
    bool keeps_history; /* a valid history file is put into pg_wal */
    bool reads_times;   /* see struct fetch_request */
    uint64_t times_from;
    struct mono deadline; /* for the guard; a session has ARCHIVE_QUERY_MS */
    void (*done)(void *arg, const struct fetch *fetch);
    void *arg;
};

/* Copies the strings. The caller frees the result, which `done` may do; before that, it cancels. */
struct archive_fetch *archive_fetch_start(const struct archive_fetch_spec *spec);
struct archive_fetch *archive_fetch_free(struct archive_fetch *fetch);

/* Compares a delivered file with this member's, which may be absent. Blocks. */
struct fetch archive_examine(const char *delivered, const char *local);

enum { ARCHIVE_QUERY_MS = 65000 }; /* a little more than that session's statement_timeout */
/* A session for archive commands. Their text stays out of the server's log. */
struct session *archive_session_new(const struct pg_server *server);
/* Runs a shell command in the server, with the archiver's environment and directory. */
void archive_session_run(struct session *session, const char *command, session_done_fn *done,
                         void *arg);
