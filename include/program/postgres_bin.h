#pragma once
/* Finds PostgreSQL's server programs for the tools that run without a guard. */
#include "base/err.h"
#include "base/limits.h"

/* Asks the `postgres` in the directory `bin`, or in PATH if that is empty. */
enum err_code postgres_bin_read_major(const char *bin, int *ret_major, struct err *err);
/* Searches PATH and the usual directories, unless a directory is `given`. Errors: ERR_NOT_FOUND,
 * or ERR_REFUSED if a program that might be the right one does not run. */
enum err_code postgres_bin_find(int major, const char *given, char ret_bin[LIMIT_PATH],
                                struct err *err);
