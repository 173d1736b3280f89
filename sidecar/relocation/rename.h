#pragma once
/* Refuses a change of the member's name that would confuse the cluster. Blocks: for use before the
 * loop runs. */
#include "settings/config.h"

/* Sets `ret_former` to the previous name, or to "" if it is unchanged. Errors: ERR_CONFLICT. */
enum err_code rename_check(const struct config *config, char ret_former[LIMIT_NAME],
                           struct err *err);
