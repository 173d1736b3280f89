#pragma once
#include "settings/config.h"

/* Before the fields are set: writes Patroni's other spellings of watchdog.mode, and its default, into the
 * tree. */
void config_spell_watchdog_mode(json_t *tree);
/* Makes the device's path absolute, for the guard has another working directory. */
enum err_code config_complete_watchdog(struct config_watchdog *watchdog, struct err *err);
