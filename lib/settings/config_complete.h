#pragma once
/* What the rows of the option table cannot say: what follows from several values, and what is wrong
 * with them together. */
#include <stdbool.h>

#include "settings/config.h"

/* Fills defaults that depend on other values and checks everything. Errors: ERR_INVALID, with the
 * path of the key and what to do. */
enum err_code config_complete(struct config *config, bool witness, struct text *warnings,
                              struct err *err);
/* Only what pgvigilctl needs: how to reach the store and the members. */
enum err_code config_complete_ctl(struct config *config, struct err *err);
