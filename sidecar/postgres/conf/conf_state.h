#pragma once
/* Reads the role-dependent settings back from the generated postgresql.conf after a restart of the
 * sidecar. The file, not the sidecar's memory, determines the next start of PostgreSQL (S2). */

#include "base/limits.h"
#include "cluster/sync_state.h"
#include "sidecar/postgres/datadir/paths.h"

enum { CONF_CONNINFO_MAX = 4096, CONF_HOSTADDR_MAX = 128 };

/* A held server's mark in postgresql.conf. It is written too, because a rewrite of the file must not
 * erase the only mark of such a volume. */
#define CONF_CRASHED_ON "# crashed as primary on timeline: "

struct conf_state {
    bool ours; /* the file begins with CONF_FILE_HEADER; otherwise the rest is empty */
    char upstream[LIMIT_NAME]; /* the member that primary_conninfo points to; "": none */
    char upstream_host[LIMIT_URL];
    int upstream_port;
    char upstream_hostaddr[CONF_HOSTADDR_MAX];
    char local_host[LIMIT_URL]; /* local address that the server was started with */
    int local_port;             /* 0: not recorded in the file */
    uint32_t crashed_on;        /* the timeline after CONF_CRASHED_ON; 0: none */
    bool started_held;          /* see conf_role */
    char sync_names[LIMIT_SYNC_NAMES];
    enum sync_names_kind sync_names_kind;
    struct names sync_names_list;
    int sync_names_any;
};

/* Reads postgresql.conf, which blocks. A missing or unreadable file gives the empty state. */
void conf_state_read(const struct pg_paths *paths, struct conf_state *ret);
/* Parses the content of postgresql.conf. */
void conf_state_parse(const char *text, struct conf_state *ret);
