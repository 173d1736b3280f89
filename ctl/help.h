#pragma once
/* pgvigilctl --help. deploy/debian/from_help.py and the kubectl plugin read its headings. */
#include "ctl/subcommands.h"

/* Prints help for one subcommand, or the list of all if it is NULL. */
void ctl_print_help(const struct subcommand *subcommand);
