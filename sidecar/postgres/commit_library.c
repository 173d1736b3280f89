#include "sidecar/postgres/commit_library.h"

#include <libgen.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "base/text.h"
#include "postgres/session_settings.h"
#include "settings/option.h"
#include "sidecar/postgres/version.h"

#define CONSEQUENCE "a failover can lose a commit whose wait for the standby was canceled"

bool commit_library_is_wanted(const struct pg_conf *conf)
{
    const char *value = conf_configured_value(conf, HOLD_COMMITS);
    bool on = true;
    return value == NULL || !option_parse_bool(value, &on) || on;
}

/* A guard in another container shares only its socket's directory. Others may be able to write there. */
static bool find_beside_guard(const char *socket, const char *name, char ret_path[LIMIT_PATH])
{
    char copy[LIMIT_PATH];
    struct stat st;
    return socket != NULL && text_copy(copy, sizeof(copy), socket) &&
           lstat(path_join(ret_path, dirname(copy), name), &st) == 0 && S_ISREG(st.st_mode) &&
           st.st_uid == geteuid();
}

/* Looks in the build directory, or in PREFIX/lib/pgvigil for a program in PREFIX/bin. */
static bool find_beside_program(const char *name, char ret_path[LIMIT_PATH])
{
    char self[LIMIT_PATH] = "", folder[LIMIT_PATH];
    if (readlink("/proc/self/exe", self, sizeof(self) - 1) <= 0)
        return false;
    char *bin = dirname(self);
    return file_exists(path_join(ret_path, bin, name)) ||
           file_exists(path_join(ret_path, path_join(folder, dirname(bin), "lib/pgvigil"), name));
}

bool commit_library_find(const struct pg_server *server, int version, char ret_path[LIMIT_PATH])
{
    char name[LIMIT_NAME];
    (void)snprintf(name, sizeof(name), "pgvigil_commit-%d.so", version_major(version));
    return find_beside_guard(server->config->postgres_socket, name, ret_path) ||
           find_beside_program(name, ret_path);
}

static void raise_alarm(const struct commit_library *library, const struct pg_server *server,
                        int version)
{
    char path[LIMIT_PATH];
    if (!commit_library_find(server, version, path))
        alarm_raise(server->alarms, ALARM_COMMITS_UNPROTECTED,
                    "this installation has no commit library for PostgreSQL %d, so " CONSEQUENCE
                    ". Build pgvigil with that version's server headers, or set the "
                    "parameter " HOLD_COMMITS " to off to accept that",
                    version_major(version));
    else if (library->failure[0] != '\0')
        alarm_raise(server->alarms, ALARM_COMMITS_UNPROTECTED,
                    "PostgreSQL runs without the commit library, so " CONSEQUENCE
                    ". Correct this and run \"pgvigilctl restart %s\": %s",
                    server->config->name, library->failure);
    else
        alarm_raise(server->alarms, ALARM_COMMITS_UNPROTECTED,
                    "PostgreSQL was started without the commit library, so " CONSEQUENCE
                    ". Run \"pgvigilctl restart %s\"",
                    server->config->name);
}

void commit_library_update_alarm(const struct commit_library *library,
                                 const struct pg_server *server, const struct pg_conf *conf)
{
    const struct pg_facts *facts = &probe_state(server->probe)->facts;
    if (server->state == PG_UP && facts->queryable && !facts->has_commit_library &&
        server->settings->synchronous_mode != SYNC_OFF && commit_library_is_wanted(conf))
        raise_alarm(library, server, facts->server_version);
    else
        alarm_clear(server->alarms, ALARM_COMMITS_UNPROTECTED);
}
