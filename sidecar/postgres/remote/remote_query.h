#pragma once
/* Replication commands on a server of a standby cluster's remote, and their replies. */
#include "cluster/timeline.h"
#include "sidecar/postgres/server.h"

/* Appends the connection string. `host` may be a list; `primary`: skip servers in recovery. */
void remote_conninfo(const struct pg_server *server, const char *host, bool primary,
                     struct text *ret_conninfo);

struct remote_identity {
    uint64_t system_id;
    uint32_t tli;
    lsn_t position;
    const char *rest; /* the text after the row's last "|" */
};
/* Parses psql's row for IDENTIFY_SYSTEM. */
bool remote_parse_identity(const char *row, struct remote_identity *ret);

struct tool_call *remote_ask_identity(const struct pg_server *server, const char *conninfo,
                                      tool_done_fn *done, void *arg);
struct tool_call *remote_ask_history(const struct pg_server *server, const char *conninfo,
                                     uint32_t tli, tool_done_fn *done, void *arg);
/* Completes `timeline`, which has the number that was asked for. */
enum err_code remote_parse_history(const struct tool_result *result, struct timeline *timeline,
                                   struct err *err);
