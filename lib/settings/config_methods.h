#pragma once
/* Checks of the commands that bootstrap a cluster or create a standby. */
#include "settings/config.h"

/* One line for what Patroni's commands of these sections would do elsewhere, or not at all. */
void config_warn_methods(const struct config *config, struct text *warnings);
