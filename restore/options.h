#pragma once
/* The command line of pgvigil-restore. Strings point into argv, and are NULL if absent. */
#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"
#include "pgbackrest/command.h"
#include "restore/target.h"

enum command { COMMAND_RESTORE, COMMAND_VERIFY, COMMAND_PUSH, COMMAND_GET, COMMAND_LIST };

struct options {
    enum command command;
    struct repository source;
    struct repository own; /* where the new cluster will archive; stanza is NULL if it will not */
    struct target target;
    const char *datadir, *waldir, *scratch;
    const char *bin_dir, *user, *password_file, *preload, *jobs;
    const char *file, *path, *newest_timeline, *no_recovery; /* of the archive commands */
};

extern const char options_usage[];

/* `argv` begins with the subcommand. Errors: ERR_INVALID. */
enum err_code options_parse(int argc, const char *const *argv, struct options *ret_options,
                            struct err *err);

/* The subcommands. `err` must not be NULL. */
enum err_code command_restore(const struct options *options, struct err *err);
enum err_code command_verify(const struct options *options, struct err *err);
/* The archive commands. Returns the exit status, unless pgBackRest has replaced the process. */
int command_archive(const struct options *options);
