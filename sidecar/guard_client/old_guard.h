#pragma once
/* Guards before 0.5.0 have no subcommands (guard/commands.h), and keep running while their sidecar
 * is upgraded. This module is needed for as long as an upgrade from them is supported. */

enum { OLD_GUARD_ARGV_MAX = 6 };

/* If `argv` runs a subcommand, returns an equivalent shell command in `buffer`; otherwise `argv`. */
const char *const *old_guard_argv(const char *const *argv, const char *buffer[OLD_GUARD_ARGV_MAX]);
