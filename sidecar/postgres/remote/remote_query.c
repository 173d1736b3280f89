#include "sidecar/postgres/remote/remote_query.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "sidecar/core/remote/remote.h"

void remote_conninfo(const struct pg_server *server, const char *host, bool primary,
                     struct text *ret_conninfo)
{
    const struct conf_target target = {
        .login = &server->config->postgresql.replication,
        .host = host,
        .port = (int)server->settings->standby.port,
        .application_name = "pgvigil_reach",
        .version = pg_server_version(server),
        .walsender = true,
        .primary = primary,
    };
    pg_server_conninfo(server, REMOTE_NAME, &target, ret_conninfo);
}

/* "<system identifier>|<timeline>|<position>|" */
bool remote_parse_identity(const char *row, struct remote_identity *ret)
{
    char id[24], tli[12], position[LSN_TEXT_MAX];
    int len = 0;
    lsn_t lsn;
    static_assert(LSN_TEXT_MAX >= 18, "the width below");
    if (sscanf(row, "%23[0-9]|%11[0-9]|%17[^|]|%n", id, tli, position, &len) != 3 || len == 0 ||
        !lsn_parse(position, &lsn))
        return false;
    *ret = (struct remote_identity){ strtoull(id, NULL, 10), (uint32_t)strtoul(tli, NULL, 10), lsn,
                                     row + len };
    return true;
}

struct tool_call *remote_ask_identity(const struct pg_server *server, const char *conninfo,
                                      tool_done_fn *done, void *arg)
{
    return pg_server_psql(server, conninfo, "IDENTIFY_SYSTEM", REMOTE_REACH_MS, done, arg);
}

struct tool_call *remote_ask_history(const struct pg_server *server, const char *conninfo,
                                     uint32_t tli, tool_done_fn *done, void *arg)
{
    char command[LIMIT_NAME];
    (void)snprintf(command, sizeof(command), "TIMELINE_HISTORY %u", tli);
    return pg_server_psql(server, conninfo, command, REMOTE_REACH_MS, done, arg);
}

/* The reply is "<file name>|<content>". Of a long one only the end is kept, which starts inside a
 * line. */
enum err_code remote_parse_history(const struct tool_result *result, struct timeline *timeline,
                                   struct err *err)
{
    bool cut = strlen(result->output) > LIMIT_PROCESS_OUTPUT / 2;
    const char *bar = strchr(result->output, cut ? '\n' : '|');
    enum err_code code = tool_check_result(result, "psql", err);
    if (code != ERR_OK)
        return code;
    return bar != NULL ? timeline_parse(timeline->tli, bar + 1, timeline, err)
                       : err_set(err, ERR_PROTOCOL, "unexpected reply to TIMELINE_HISTORY");
}
