#include "ctl/site_timelines.h"

#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cluster/timeline_reuse.h"
#include "ctl/login.h"
#include "settings/password.h"

enum { REPLY_MS = 10000 };

struct site {
    uint64_t system_id;
    struct timeline timeline;
    bool is_primary;
};

static enum err_code fail_with(PGconn *conn, struct err *err)
{
    const char *message = PQerrorMessage(conn)[0] != '\0' ? PQerrorMessage(conn) : "no response";
    return err_set(err, ERR_UNREACHABLE, "%.*s", (int)strcspn(message, "\n"), message);
}

/* Returns one row of at least two columns, or NULL. */
static PGresult *ask(PGconn *conn, const char *command)
{
    struct pollfd input = { .fd = PQsocket(conn), .events = POLLIN };
    PGresult *row = NULL;
    for (bool alive = PQsendQuery(conn, command) == 1; alive;) {
        if (PQisBusy(conn)) {
            alive = poll(&input, 1, REPLY_MS) == 1 && PQconsumeInput(conn) == 1;
            continue;
        }
        PGresult *next = PQgetResult(conn);
        alive = next != NULL;
        if (row == NULL && PQntuples(next) == 1 && PQnfields(next) >= 2)
            row = next;
        else
            PQclear(next);
    }
    return row;
}

static enum err_code identify(PGconn *conn, struct site *site, struct err *err)
{
    char command[LIMIT_NAME];
    PGresult *row = PQstatus(conn) == CONNECTION_OK ? ask(conn, "IDENTIFY_SYSTEM") : NULL;
    if (row == NULL)
        return fail_with(conn, err);
    site->system_id = strtoull(PQgetvalue(row, 0, 0), NULL, 10);
    site->timeline.tli = (uint32_t)strtoul(PQgetvalue(row, 0, 1), NULL, 10);
    site->is_primary = text_equal(PQparameterStatus(conn, "in_hot_standby"), "off");
    PQclear(row);
    if (site->timeline.tli == 1)
        return ERR_OK;
    (void)snprintf(command, sizeof(command), "TIMELINE_HISTORY %u", site->timeline.tli);
    row = ask(conn, command);
    if (row == NULL)
        return fail_with(conn, err);
    enum err_code code =
        timeline_parse(site->timeline.tli, PQgetvalue(row, 0, 1), &site->timeline, err);
    PQclear(row);
    return code;
}

/* Asks the primary among the hosts. In a planned swap, the remote has none. */
static enum err_code read_site(struct config_login role, const json_t *address, struct site *site,
                               struct err *err)
{
    struct ctl_login login = { .role = role, .replication = true, .needs_primary = true };
    if (role.password_file != NULL &&
        password_read_file(role.password_file, &login.password, err) != ERR_OK)
        return ERR_INVALID;
    if (login.password != NULL)
        login.role.password = login.password;
    PGconn *conn = ctl_login_connect(&login, address, NULL, NULL);
    if (PQstatus(conn) != CONNECTION_OK) {
        PQfinish(conn);
        login.needs_primary = false;
        conn = ctl_login_connect(&login, address, NULL, NULL);
    }
    enum err_code code = identify(conn, site, err);
    PQfinish(conn);
    ctl_login_done(&login);
    return code;
}

/* The login with which the standby leader will stream. */
static struct config_login remote_role(const struct config_postgresql *pg)
{
    const struct config_login *remote = &pg->remote;
    const struct config_login *user = remote->username != NULL ? remote : &pg->replication;
    bool has_tls =
        remote->sslmode != NULL || remote->sslrootcert != NULL || remote->sslcert != NULL;
    struct config_login role = has_tls ? *remote : pg->replication;
    role.username = user->username;
    role.password = user->password;
    role.password_file = user->password_file;
    return role;
}

enum err_code ctl_compare_site_timelines(const struct ctl *ctl, const json_t *leader,
                                         const json_t *remote, struct err *err)
{
    struct site ours = { 0 }, theirs = { 0 };
    if (!ctl_has_configured_login(ctl, "postgresql.authentication.replication"))
        return err_set(err, ERR_NOT_FOUND, "that needs the configuration file of a data member");
    if (json_string_or_empty(remote, "host")[0] == '\0')
        return err_set(err, ERR_NOT_FOUND, "that needs --host");
    const struct config_postgresql *pg = &ctl->config->postgresql;
    enum err_code code = read_site(pg->replication, leader, &ours, err);
    if (code == ERR_OK)
        code = read_site(remote_role(pg), remote, &theirs, err);
    if (code != ERR_OK || ours.system_id != theirs.system_id)
        return code;
    if (history_reuses_number(&theirs.timeline, &ours.timeline))
        return err_set(err, ERR_CONFLICT,
                       "this cluster and the remote have different timelines with the same number");
    if (ours.is_primary && theirs.is_primary && ours.timeline.tli == theirs.timeline.tli)
        return err_set(err, ERR_CONFLICT,
                       "the leader and the remote are both primaries on timeline %u",
                       ours.timeline.tli);
    return ERR_OK;
}
