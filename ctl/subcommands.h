#pragma once
/* The table of subcommands. */
#include "ctl/ctl.h"

struct subcommand {
    const char *name;
    ctl_cmd_fn *run;
    const char *arguments; /* those that are not options; a cluster's name may precede them */
    const char *purpose;
    const char *page; /* of the manual, relative to docs/reference/cli.md; NULL: none */
    bool offline;     /* needs no configuration and no cluster */
};

/* Returns NULL after the last one. */
const struct subcommand *subcommand_at(size_t index);
/* Returns NULL if there is none of that name. */
const struct subcommand *subcommand_named(const char *name);
