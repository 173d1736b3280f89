#pragma once
/* Relative paths are relative to the working directory, as in Patroni. */
#include "settings/config.h"

/* Makes absolute the paths that other processes use, because they run in other directories. */
enum err_code config_resolve_paths(struct config *config, struct err *err);
