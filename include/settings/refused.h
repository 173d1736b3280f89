#pragma once
/* Patroni's keys that restrict access or place commits, and that pgvigil does not honor. A check or
 * a request that has one fails. A member that finds one runs without it, and raises config-invalid. */
#include <jansson.h>

#include "base/err.h"
#include "settings/option.h"

/* Returns ERR_INVALID, as "<path>: not supported; <remedy>", if `tree` comes from the source `where`
 * and has a value for `option` that is refused there. */
enum err_code refused_check(const struct option *option, const json_t *tree,
                            enum option_where where, struct err *err);

/* Removes the refused keys from the local configuration and its bootstrap.dcs. `problems` gets a line
 * for each, which begins with the file's `name`. */
void refused_remove_local(json_t *tree, const char *name, struct text *problems);
