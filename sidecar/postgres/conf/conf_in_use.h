#pragma once
/* The saved values that replace rejected parameters and authentication files. Private to
 * conf_fallback.c, conf_hba.c and conf_reject.c, which decide when they apply. */
#include "sidecar/postgres/conf/conf_revert.h"
#include "sidecar/postgres/context.h"

json_t *fallback_wanted_parameters(const struct postgres *postgres);
json_t *fallback_recorded(const struct postgres *postgres, const char *key);
struct revert_input fallback_revert_input(const struct postgres *postgres, json_t *wanted);
/* New object, as `values` in conf_revert.h; empty while no fallback applies. */
json_t *fallback_values_in_use(const struct postgres *postgres);
const char *fallback_saved_file(const struct postgres *postgres, const char *name);
