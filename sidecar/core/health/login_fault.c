#include "sidecar/core/health/login_fault.h"

#include <string.h>

#include "base/text.h"

/* Without a SQLSTATE, only these show that the postmaster took the connection and then failed.
 * libpq hides the text of a failure to fork while it negotiates TLS. */
static enum login_fault classify_message(const char *message)
{
    if (strstr(message, "could not fork") != NULL ||
        strstr(message, "server sent an error response") != NULL)
        return LOGIN_FAULT_EXHAUSTED;
    return strstr(message, "server closed the connection") != NULL ? LOGIN_FAULT_SERVER
                                                                   : LOGIN_FAULT_ACCESS;
}

static bool names_data_file(const char *message)
{
    static const char *const directories[] = { "base/", "global/", "pg_tblspc/" };
    for (size_t i = 0; i < sizeof(directories) / sizeof(directories[0]); i++)
        for (const char *path = message; (path = strstr(path, directories[i])) != NULL;) {
            bool relative =
                path == message || strchr("/abcdefghijklmnopqrstuvwxyz", path[-1]) == NULL;
            path += strlen(directories[i]);
            if (relative &&
                (strspn(path, "0123456789") > 0 || text_starts_with(path, "pg_filenode")))
                return true;
        }
    return false;
}

/* The message may be translated; a source file's name and a database's path are not. */
static bool concerns_files_or_memory(const char *source_file, const char *message)
{
    static const char *const files[] = { "dfmgr.c", "dsa.c", "dsm.c",       "dsm_impl.c",
                                         "fd.c",    "md.c",  "relmapper.c", "slru.c" };
    for (size_t i = 0; i < sizeof(files) / sizeof(files[0]); i++)
        if (strcmp(source_file, files[i]) == 0)
            return true;
    return names_data_file(message);
}

enum login_fault login_fault_classify(enum err_code code, const char *sqlstate,
                                      const char *source_file, const char *message)
{
    static const struct {
        const char *prefix;
        enum login_fault fault;
    } states[] = {
        { "53300", LOGIN_FAULT_NONE },   /* too_many_connections */
        { "53", LOGIN_FAULT_EXHAUSTED }, /* memory, open files, space in /dev/shm */
        { "57", LOGIN_FAULT_NONE },      /* operator intervention */
        { "40", LOGIN_FAULT_NONE },      /* a conflict with recovery */
        { "08", LOGIN_FAULT_ACCESS },    /* protocol_violation, as in channel binding */
        { "28", LOGIN_FAULT_ACCESS },    /* the role, its password or pg_hba.conf */
        { "3D", LOGIN_FAULT_ACCESS },    /* no such database */
    };
    if (code == ERR_TIMEOUT)
        return LOGIN_FAULT_SLOW;
    if (sqlstate[0] == '\0')
        return classify_message(message);
    /* These refuse a role or a database, but also report EACCES and lost shared memory. */
    if (strcmp(sqlstate, "42501") == 0 || strcmp(sqlstate, "55000") == 0)
        return concerns_files_or_memory(source_file, message) ? LOGIN_FAULT_SERVER
                                                              : LOGIN_FAULT_ACCESS;
    for (size_t i = 0; i < sizeof(states) / sizeof(states[0]); i++)
        if (text_starts_with(sqlstate, states[i].prefix))
            return states[i].fault;
    return LOGIN_FAULT_SERVER;
}

/* XX001 and XX002 are corrupted data and indexes. Class 53 is a lack of resources, and 28 a refusal,
 * which quotes the database's name. */
bool login_fault_is_damage(const char *sqlstate, const char *message)
{
    if (strcmp(sqlstate, "XX001") == 0 || strcmp(sqlstate, "XX002") == 0)
        return true;
    return sqlstate[0] != '\0' && !text_starts_with(sqlstate, "53") &&
           !text_starts_with(sqlstate, "28") && names_data_file(message);
}

bool login_fault_may_be_confined(const char *sqlstate, const char *source_file, const char *message)
{
    if (login_fault_is_damage(sqlstate, message))
        return strstr(message, "global/") == NULL;
    return sqlstate[0] != '\0' && !concerns_files_or_memory(source_file, message) &&
           login_fault_classify(ERR_REFUSED, sqlstate, source_file, message) == LOGIN_FAULT_SERVER;
}

bool login_fault_may_be_database(const char *output)
{
    return strstr(output, ":  ") != NULL && strstr(output, "password retrieved from file") == NULL;
}

bool login_fault_ends_with_restart(const char *message)
{
    return strstr(message, "58P01") != NULL && strstr(message, "/PostgreSQL.") != NULL;
}
