#pragma once
#include "settings/config.h"

/* Checks the callbacks, pre_promote and before_stop. A blank command becomes NULL. */
enum err_code config_complete_scripts(struct config_scripts *scripts, struct err *err);
