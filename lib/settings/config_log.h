#pragma once
#include "settings/config.h"

/* Checks log.dir and log.mode, and fills in log_file. */
enum err_code config_complete_log_file(struct config *config, struct err *err);
