#pragma once
/* The login with which pgvigilctl connects to a member's PostgreSQL. */
#include <libpq-fe.h>

#include "ctl/ctl.h"
#include "settings/config.h"

struct ctl_login {
    struct config_login role; /* borrowed strings; NULL selects libpq's default */
    bool is_superuser;        /* it is the superuser of the configuration file */
    const char *database;
    char *password; /* typed, or read from password_file */
    bool replication, needs_primary;
};

/* Whether the configuration file is this cluster's, and has the login at this dotted path. */
bool ctl_has_configured_login(const struct ctl *ctl, const char *path);
/* Chooses the role from -U, the environment or the configuration file. May ask for a password. */
enum err_code ctl_login_choose(const struct ctl *ctl, struct ctl_login *login, struct err *err);
void ctl_login_done(struct ctl_login *login);
/* The caller checks the connection's status and closes it. `options` may be NULL. */
PGconn *ctl_login_connect(const struct ctl_login *login, const json_t *member, const char *database,
                          const char *options);
int ctl_member_port(const json_t *member);
