#pragma once
/* The parameters that pgvigil sets on its own connections. They are sent in the startup packet,
 * which overrides postgresql.conf, ALTER SYSTEM, ALTER DATABASE and ALTER ROLE. */
#include "base/text.h"

enum { SESSION_SETTINGS_MAX = 2048 };

/* TimescaleDB's loader fails every statement in a database whose version of it is not installed. */
#define SESSION_NO_LOADER " -c timescaledb.disable_load=on"

/* The parameter of the commit library (S12). A server without that accepts it too. */
#define HOLD_COMMITS "pgvigil.hold_commits"

/* The kind of connection. Each level also gets the settings of the levels before it. */
enum session_level {
    SESSION_STREAMING,  /* primary_conninfo, which PostgreSQL limits to 1023 bytes */
    SESSION_SCRIPT,     /* a user's script, which keeps the user's search_path and formats */
    SESSION_TOOL,       /* pgvigil's SQL and PostgreSQL's client programs, as any role */
    SESSION_LOGIN_TEST, /* the superuser, with the libraries that every client loads */
    SESSION_SUPERUSER,
};

/* Appends "-c name=value ...". With `version` 0, only what every supported server accepts. */
void session_settings(enum session_level level, int version, struct text *options);
/* The same without synchronous_commit, for a session that only reads, and reports that value. */
void session_settings_of_observer(enum session_level level, int version, struct text *options);
/* Returns true if the session settings differ between the two PostgreSQL versions. */
bool session_settings_differ(int assumed, int version);
