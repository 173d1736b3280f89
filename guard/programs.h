#pragma once
/* The subcommand that lists PostgreSQL's installations (include/guard/commands.h). */

int programs_main(void);
