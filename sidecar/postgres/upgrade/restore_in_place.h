#pragma once
/* How the sidecar runs "pgvigil-restore in-place", through /usr/bin/env where PostgreSQL runs. */
#include "sidecar/core/view/view.h"
#include "sidecar/postgres/server.h"
#include "sidecar/postgres/steps/options.h"

/* What the check and the restore itself both need from the view. */
struct restore_in_place {
    struct restore_request request;
    uint64_t system_id; /* the cluster's; 0: none */
    uint32_t timeline;  /* the primary's; 0: there is none */
    uint32_t used_timeline, first_timeline;
    bool has_data;
    int64_t kept; /* with `original`, as in struct last_restore */
    uint32_t original;
};

struct restore_in_place restore_in_place_from_view(const struct view *view,
                                                   const struct restore_request *request);
void restore_in_place_build(const struct restore_in_place *command, const struct pg_server *server,
                            struct arguments *arguments);
/* Gives the program's own error, if it has printed one. */
enum err_code restore_in_place_result(const struct tool_result *result, struct err *err);
/* Appends the statements that give pgvigil's roles their present passwords, in plain text. */
void restore_in_place_add_roles(const struct config_postgresql *pg, struct text *sql);
