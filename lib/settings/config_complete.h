#pragma once
/* Defaults and checks that involve several options, which the option table cannot express. */
#include <stdbool.h>

#include "settings/config.h"

/* Fills in defaults that depend on other values, and validates the configuration. Returns
 * ERR_INVALID with the key and the remedy in the message. */
enum err_code config_complete(struct config *config, bool witness, struct text *warnings,
                              struct err *err);
/* Completes only what pgvigilctl needs to connect to etcd and to the members. */
enum err_code config_complete_ctl(struct config *config, struct err *err);
