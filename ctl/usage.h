#pragma once
/* Which options and arguments each subcommand implements. Checked before anything is contacted. */
#include "ctl/ctl.h"

/* `option` is the long name without dashes. */
bool ctl_takes_option(const char *subcommand, const char *option);
/* Returns an error message if the options are invalid in combination, or else NULL. */
const char *ctl_usage_error(const struct ctl_args *args);
