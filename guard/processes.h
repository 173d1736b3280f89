#pragma once
/* The subcommands that act on the processes of a data directory (include/guard/commands.h). They run
 * in a process of their own, and may block. */

/* `args` begins with the subcommand's name. Returns the exit status, or -1 for invalid arguments. */
int processes_main(char **args);
