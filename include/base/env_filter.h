#pragma once
/* Which environment variables PostgreSQL and its tools inherit. Used by guard and sidecar. */
#include <string.h>

/* In the environment of a start or run request to the guard, one of these entries is replaced by
 * the guard's own variables. Entries before it are defaults and entries after it are overrides.
 * Without one, nothing is inherited, as for etcd. */
#define ENV_INHERIT_SERVER "_PGVIGIL_INHERIT=server"
#define ENV_INHERIT_TOOL "_PGVIGIL_INHERIT=tool"

static inline bool env_has_prefix(const char *variable, const char *const *prefixes)
{
    for (; *prefixes != NULL; prefixes++)
        if (strncmp(variable, *prefixes, strlen(*prefixes)) == 0)
            return true;
    return false;
}

static inline bool env_same_name(const char *one, const char *other)
{
    return strncmp(one, other, strcspn(one, "=") + 1) == 0;
}

/* Returns true if a child process inherits the variable. `tool` is true for a client program, such
 * as pg_rewind, whose connection pgvigil chooses and whose output it parses. */
static inline bool env_is_inherited(const char *variable, bool tool)
{
    /* Never inherited. PATH is merged separately, and an image's PGDATA is usually wrong. */
    static const char *const own[] = { "PATRONI_",       "PGVIGIL_", "_PGVIGIL_", "KUBERNETES_",
                                       "NOTIFY_SOCKET=", "PATH=",    "PGDATA=",   NULL };
    /* libpq's variables would also change the WAL receiver's connection or the server's
     * defaults. */
    static const char *const libpq[] = { "PGHOSTADDR=",
                                         "PGPORT=",
                                         "PGPASS",
                                         "PGSERVICE",
                                         "PGSYSCONFDIR=",
                                         "PGOPTIONS=",
                                         "PGAPPNAME=",
                                         "PGSSL",
                                         "PGREQUIRE",
                                         "PGCHANNELBINDING=",
                                         "PGGSS",
                                         "PGKRB",
                                         "PGOAUTH",
                                         "PGCONNECT_TIMEOUT=",
                                         "PGCLIENTENCODING=",
                                         "PGTARGETSESSIONATTRS=",
                                         "PGLOADBALANCEHOSTS=",
                                         "PGMINPROTOCOL",
                                         "PGMAXPROTOCOL",
                                         "PGDATESTYLE=",
                                         "PGTZ=",
                                         "PGGEQO=",
                                         NULL };
    static const char *const not_for_tools[] = {
        "PGHOST=", "PGUSER=", "PGDATABASE=", "PG_COLOR", "PSQL", "LANG=", "LANGUAGE=", "LC_", NULL
    };
    return !env_has_prefix(variable, own) && !env_has_prefix(variable, libpq) &&
           !(tool && env_has_prefix(variable, not_for_tools));
}
