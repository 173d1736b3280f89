#pragma once
/* Checks of the commands that bootstrap a cluster or create a standby. */
#include "settings/config.h"

/* Warns about each replica method that has no section, because its name is then run as a
 * command. */
void config_warn_methods(const struct config *config, struct text *warnings);
