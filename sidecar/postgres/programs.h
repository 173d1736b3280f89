#pragma once
/* Locates the PostgreSQL programs that the guard runs. They are looked up through the guard,
 * because they may be in another container. Their version and directory are stored in
 * server->tools. */
#include "sidecar/postgres/server.h"

/* Returns the command that locates the programs. The caller adds the deadline and the callback. */
struct tool_spec programs_lookup_command(const struct pg_server *server);

/* Parses the output of the programs_lookup_command command, and stores the version and directory in
 * server->tools. Among several installations, one of version `major` (0: any) is preferred. */
enum err_code programs_store_lookup(const struct pg_server *server,
                                    const struct tool_result *result, int major, struct err *err);

/* Returns whether the programs have been located and have major version `major` (0: any). */
bool programs_match_version(const struct pg_server *server, int major);

/* Compares the programs with the major version that `owner` ("the data directory") has, and raises
 * or clears version-mismatch. A version that is not known is not refused. Errors: ERR_REFUSED. */
enum err_code programs_check_version(const struct pg_server *server, int major, const char *owner,
                                     struct err *err);
