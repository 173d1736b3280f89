#pragma once
/* Which PostgreSQL programs the guard runs. They are looked up through the guard, because they may be in
 * another container. The result is postgres->binary_version and the directory of postgres->tools. */
#include "sidecar/postgres/tools.h"

struct postgres;

/* The command that looks them up; the caller adds the deadline and the callback. */
struct tool_spec programs_lookup(const struct postgres *postgres);

/* Takes the result of that command. Of several installations, one of `major` (0: any) is preferred. */
enum err_code programs_take(struct postgres *postgres, const struct tool_result *result, int major,
                            struct err *err);

/* The programs have been looked up and are of `major` (0: any). */
bool programs_are(const struct postgres *postgres, int major);

/* Compares the programs with the major version that `owner` ("the data directory") has, and raises or
 * clears version-mismatch. A version that is not known is not refused. Errors: ERR_REFUSED. */
enum err_code programs_check(struct postgres *postgres, int major, const char *owner,
                             struct err *err);
