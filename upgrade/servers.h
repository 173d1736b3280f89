#pragma once
/* Servers that pg_ctl starts for this program or for pg_upgrade. They detach from their parent, so
 * this process adopts them. They trust a socket in a private directory. */
#include "base/err.h"
#include "base/limits.h"

/* Begins to adopt servers. Makes the private directory, with a pg_hba.conf, and enters it. */
enum err_code servers_begin(char ret_directory[LIMIT_PATH], struct err *err);

#define SERVERS_LOG "server.log" /* in the private directory */

/* Starts a server and waits for it. `options` pass through a shell. */
enum err_code servers_start(const char *bin, const char *data, const char *options,
                            struct err *err);

/* Shuts down the adopted servers of these data directories, cleanly if they respond, and waits
 * until no child process is left. It never signals another process. Errors: ERR_TIMEOUT. */
enum err_code servers_stop(const char *old_data, const char *new_data, struct err *err);
/* Fails unless the server of `data` has shut down cleanly. Crash recovery would empty the unlogged
 * tables. */
enum err_code servers_check_clean_stop(const char *bin, const char *data, struct err *err);

/* Has "postgres -C parameter" read a configuration file, apart from the SSL files that it names. No
 * server starts. ERR_REFUSED: the error has the complaints. */
enum err_code servers_check_parameters(const char *bin, const char *data, const char *file,
                                       const char *parameter, struct err *err);
