#pragma once
#include "settings/config.h"

/* Reads each password_file into its password. If `postgresql` is false, reads only those of restapi
 * and ctl. */
enum err_code config_read_passwords(struct config *config, bool postgresql, struct err *err);
