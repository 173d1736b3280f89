#pragma once
/* The parameters that pgvigil sets on its own connections. They are sent in the startup packet,
 * which overrides postgresql.conf, ALTER SYSTEM, ALTER DATABASE and ALTER ROLE. */
#include "base/text.h"

enum { SESSION_SETTINGS_MAX = 2048 };

/* Each level includes the ones before it. */
enum session_level {
    SESSION_STREAMING, /* primary_conninfo, which PostgreSQL limits to 1023 bytes */
    SESSION_SCRIPT,    /* a user's script, which keeps the user's search_path and formats */
    SESSION_TOOL,      /* pgvigil's SQL and PostgreSQL's client programs, as any role */
    SESSION_SUPERUSER,
};

/* Appends "-c name=value ...". With `version` 0, only what every supported server accepts. */
void session_settings(enum session_level level, int version, struct text *options);
/* Whether a server of `version` gets other settings than one of `assumed`. */
bool session_settings_differ(int assumed, int version);
