#pragma once
/* Finds out whether a source's databases are written to during their import. Transaction IDs prove
 * that a server had no writes. If it had some, its statistics tell in which databases.
 *
 * `databases` is an array of objects, each with a datname. */
#include "upgrade/import_copy.h"

/* Remembers the present state in each object, and logs a warning if others are connected. */
enum err_code import_writes_begin(const struct import *import, json_t *databases, struct err *err);
/* Logs a warning if there have been writes already. */
void import_writes_peek(const struct import *import, const json_t *databases);
/* Adds a lasting warning for each database that has changed, or may have. Errors: ERR_CANCELLED. */
enum err_code import_writes_end(const struct import *import, const json_t *databases,
                                struct err *err);
