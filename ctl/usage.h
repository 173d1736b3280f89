#pragma once
/* The table of options, and the parsing and checks of the command line. Nothing is contacted. */
#include "ctl/ctl.h"

/* Fills in `args`, which starts as zeros. Stops at --version. Returns false for a usage error. */
bool ctl_parse_arguments(struct ctl_args *args, int argc, char **argv);
/* Returns the name of a given option that the subcommand does not accept, or else NULL. */
const char *ctl_unsupported_option(const struct ctl_args *args);
/* Returns an error message if the options are invalid in combination, or else NULL. */
const char *ctl_usage_error(const struct ctl_args *args);
