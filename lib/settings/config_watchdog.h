#pragma once
#include "settings/config.h"

/* Normalizes Patroni's alternative spellings of watchdog.mode in the tree, and sets its default.
 * Call before the fields are set. */
void config_normalize_watchdog_mode(json_t *tree);
/* Makes the device's path absolute, because the guard has another working directory. */
enum err_code config_complete_watchdog(struct config_watchdog *watchdog, struct err *err);
