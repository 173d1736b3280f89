#pragma once
/* Reads and writes standby.signal, whose contents hold a former primary on its timeline (W3).
 * Blocks: thread pool only. */
#include "base/err.h"
#include "postgres/last_run.h"

/* A file that cannot be read, or that is moved aside, counts as held. */
enum standby_signal standby_signal_read(const char *data);
/* Is this an ordinary standby, or was it one before its hold? Crash recovery erases the other signs. */
bool standby_signal_shows_standby(const char *data);
/* STANDBY_SIGNAL_EMPTY ends a hold, and is only for a start that has been admitted. */
enum err_code standby_signal_write(const char *data, enum standby_signal signal, struct err *err);
/* Creates the file unless it exists. */
enum err_code standby_signal_ensure(const char *data, struct err *err);

/* Single-user mode refuses to run with the file. These hold the server and rename the file, and
 * rename it back if it is aside, which needs no free space. */
enum err_code standby_signal_move_aside(const char *data, struct err *err);
enum err_code standby_signal_put_back(const char *data, struct err *err);
