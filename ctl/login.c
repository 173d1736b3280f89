#include "ctl/login.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/clean.h"
#include "base/mem.h"
#include "settings/password.h"

bool ctl_has_configured_login(const struct ctl *ctl, const char *path)
{
    return ctl->config != NULL && json_at_path(ctl->config->tree, path) != NULL &&
           (ctl->config->scope == NULL || text_equal(ctl->config->scope, ctl->scope));
}

/* Returns the superuser login from a member's configuration file, or NULL if there is none or the
 * user named another role or cluster. */
static const struct config_login *configured_login(const struct ctl *ctl)
{
    const char *user = ctl->args.username != NULL ? ctl->args.username : getenv("PGUSER");
    if (!ctl_has_configured_login(ctl, "postgresql.authentication.superuser"))
        return NULL;
    const struct config_login *superuser = &ctl->config->postgresql.superuser;
    return user == NULL || text_equal(user, superuser->username) ? superuser : NULL;
}

enum err_code ctl_login_choose(const struct ctl *ctl, struct ctl_login *login, struct err *err)
{
    const struct config_login *configured = configured_login(ctl);
    login->is_superuser = configured != NULL;
    login->database = ctl->args.dbname;
    login->role.username = (char *)(uintptr_t)ctl->args.username;
    if (configured != NULL) {
        login->role = *configured;
        login->role.krbsrvname = ctl->config->postgresql.replication.krbsrvname;
    }
    if (configured != NULL && login->database == NULL && getenv("PGDATABASE") == NULL)
        login->database = ctl->config->postgresql.database;
    if (ctl->args.ask_password) {
        char *typed = getpass("Password: ");
        if (typed == NULL)
            return err_errno(err, errno, "could not read the password");
        login->password = mem_strdup(typed);
        explicit_bzero(typed, strlen(typed));
    } else if (getenv("PGPASSWORD") != NULL) {
        login->role.password = NULL;
    } else if (login->role.password_file != NULL &&
               password_read_file(login->role.password_file, &login->password, err) != ERR_OK) {
        return ERR_INVALID;
    }
    if (login->password != NULL)
        login->role.password = login->password;
    return ERR_OK;
}

void ctl_login_done(struct ctl_login *login)
{
    password_free(take(login->password));
}

int ctl_member_port(const json_t *member)
{
    json_int_t port = json_int_at(member, "port");
    return port != 0 ? (int)port : 5432;
}

PGconn *ctl_login_connect(const struct ctl_login *login, const json_t *member, const char *database,
                          const char *options)
{
    const struct config_login *role = &login->role;
    char port[16];
    (void)snprintf(port, sizeof(port), "%d", ctl_member_port(member));
    const char *const pairs[][2] = {
        { "host", json_string_or_empty(member, "host") },
        { "port", port },
        { "dbname", database },
        { "options", options },
        { "replication", login->replication ? "true" : NULL },
        { "target_session_attrs", login->needs_primary ? "primary" : NULL },
        { "user", role->username },
        { "password", role->password },
        { "sslmode", role->sslmode },
        { "sslkey", role->sslkey },
        { "sslcert", role->sslcert },
        { "sslpassword", role->sslpassword },
        { "sslrootcert", role->sslrootcert },
        { "sslcrl", role->sslcrl },
        { "sslcrldir", role->sslcrldir },
        { "gssencmode", role->gssencmode },
        { "krbsrvname", role->krbsrvname },
        { "channel_binding", role->channel_binding },
        { "fallback_application_name", "pgvigilctl" },
        { "client_encoding", "UTF8" },
        { "connect_timeout", "5" },
        { "keepalives_idle", "10" },
        { "keepalives_interval", "5" },
        { "keepalives_count", "3" },
    };
    enum { N_PAIRS = sizeof(pairs) / sizeof(pairs[0]) };
    const char *names[N_PAIRS + 1] = { NULL }, *values[N_PAIRS + 1] = { NULL };
    for (size_t i = 0; i < N_PAIRS; i++) {
        names[i] = pairs[i][0];
        values[i] = pairs[i][1];
    }
    /* These variables would send the SQL to another server than the chosen member. */
    unsetenv("PGHOSTADDR");
    unsetenv("PGSERVICE");
    return PQconnectdbParams(names, values, 0);
}
