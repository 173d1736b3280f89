#pragma once
/* The command line of pgvigil-restore. Strings point into argv, and are NULL if absent. */
#include <stdint.h>

#include "base/err.h"
#include "pgbackrest/command.h"
#include "restore/target.h"

enum command {
    COMMAND_RESTORE,
    COMMAND_VERIFY,
    COMMAND_PUSH,
    COMMAND_GET,
    COMMAND_LIST,
    COMMAND_IN_PLACE
};

struct options {
    enum command command;
    struct repository source;
    struct repository own; /* where the new cluster will archive; stanza is NULL if it will not */
    struct target target;
    const char *datadir, *waldir, *scratch;
    const char *bin_dir, *user, *password_file, *preload, *library_path, *jobs;
    const char *file, *path, *newest_timeline, *no_recovery; /* of the archive commands */
    /* Of a restore in place, whose check also waits for `file` to be archived. */
    const char *old_data, *check, *database, *prepared, *slots, *origins, *max_wal_mb,
        *accept_growth;
    const char *kept, *original_timeline; /* as in struct last_restore */
    const char *undo, *new_timeline;
    const char *system_id, *own_timeline, *used_timeline, *first_timeline; /* the cluster's */
    const char *repository_id; /* the system identifier that the check has found */
};

extern const char options_usage[];

/* The value of a numeric option; 0 if it is absent. */
uint64_t options_number(const char *value);

/* `argv` begins with the subcommand. Errors: ERR_INVALID. */
enum err_code options_parse(int argc, const char *const *argv, struct options *ret_options,
                            struct err *err);

/* The subcommands. `err` must not be NULL. */
enum err_code command_restore(const struct options *options, struct err *err);
enum err_code command_verify(const struct options *options, struct err *err);
enum err_code command_in_place(const struct options *options, struct err *err);
enum err_code command_undo(const struct options *options, struct err *err);
/* Fails if the data in `datadir` is a copy that was restored from the repository. */
enum err_code archive_check_owner(const struct options *options, struct err *err);
/* The archive commands. Returns the exit status, unless pgBackRest has replaced the process. */
int command_archive(const struct options *options);
