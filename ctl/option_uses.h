#pragma once
/* Which subcommands accept each option, and what it means there. --help, the manual pages, shell
 * completion and docs/reference/cli.md are generated from this table. */
#include <stddef.h>

struct option_use {
    const char *subcommands; /* separated by spaces; NULL: all */
    const char *spelling;    /* such as "-r, --role ROLE" */
    const char *meaning;
};

/* Returns NULL after the last one. */
const struct option_use *option_use_at(size_t index);
/* Is it for this subcommand in particular? With NULL: is it for all of them? */
bool option_use_is_of(const struct option_use *use, const char *subcommand);
/* `option` is a long name without its hyphens. */
bool subcommand_accepts_option(const char *subcommand, const char *option);
