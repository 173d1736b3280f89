/* Chooses the password, previous or new, that this member uses for each role when it connects to
 * other members. */
#include "sidecar/postgres/context.h"
#include "sidecar/postgres/passwords/accepted.h"
#include "sidecar/postgres/passwords/passwords.h"
#include "sidecar/postgres/passwords/passwords_internal.h"

const struct config_login *passwords_login(const struct passwords *passwords, size_t at)
{
    const struct config_postgresql *pg = &passwords->pg->parts.config->postgresql;
    const struct config_login *const logins[ROLES] = { &pg->superuser, &pg->replication,
                                                       &pg->rewind };
    if (logins[at]->username == NULL || logins[at]->password == NULL)
        return NULL;
    for (size_t i = 0; i < at; i++)
        if (logins[i]->password != NULL && text_equal(logins[i]->username, logins[at]->username))
            return NULL;
    return logins[at];
}

const char *passwords_previous(const struct passwords *passwords, const struct config_login *login)
{
    if (login == NULL || login->username == NULL || login->password == NULL)
        return NULL;
    const char *accepted = accepted_password(passwords->accepted, login->username);
    return text_equal(accepted, login->password) ? NULL : accepted;
}

void passwords_apply(const struct passwords *passwords, struct conf_files *files)
{
    struct config_postgresql pg = passwords->pg->parts.config->postgresql;
    struct config_login *const logins[ROLES] = { &pg.superuser, &pg.replication, &pg.rewind };
    for (size_t at = 0; at < ROLES; at++) {
        const struct config_login *login = passwords_login(passwords, at);
        const char *previous = passwords_previous(passwords, login);
        if (previous == NULL || passwords->roles[at].try_new)
            continue;
        for (size_t i = 0; i < ROLES; i++)
            if (text_equal(logins[i]->username, login->username))
                logins[i]->password = (char *)(uintptr_t)previous;
    }
    conf_render_pgpass(&pg, passwords->pg->parts.settings->standby.active, files);
}
