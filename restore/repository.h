#pragma once
/* The pgBackRest commands that a restore needs. Only repository_annotate() writes to the
 * repository. */
#include <jansson.h>

#include "restore/catalog.h"
#include "restore/options.h"

/* Appends the output of a pgBackRest command with one argument. */
enum err_code repository_query(const struct repository *repository, const char *subcommand,
                               const char *argument, struct text *output, struct err *err);
/* Fails if this pgBackRest is too old for the major version. */
enum err_code repository_check_program(const struct repository *repository, int major,
                                       struct err *err);
/* Asks for one small file. Unlike a listing, that takes no longer as the archive grows. */
bool repository_responds(const struct repository *repository);
enum err_code repository_read_catalog(const struct repository *repository,
                                      const struct generation_wish *wish,
                                      struct catalog *ret_catalog, struct err *err);
/* Lists the names below a path that match a regular expression (NULL for all). The result is an
 * object keyed by name, in ascending order, in which each file has a "time". */
enum err_code repository_list(const struct repository *repository, const char *path,
                              const char *filter, json_t **ret_files, struct err *err);
/* The same for the WAL archive, or one of its directories. */
enum err_code repository_list_archive(const struct repository *repository,
                                      const struct catalog *catalog, const char *directory,
                                      const char *filter, json_t **ret_files, struct err *err);
/* Lists the backup directories, including unfinished ones, as an object keyed by label. */
enum err_code repository_list_backups(const struct repository *repository, json_t **ret_files,
                                      struct err *err);
/* Appends a timeline's history file; nothing if that is not archived. */
enum err_code repository_read_history(const struct repository *repository,
                                      const struct catalog *catalog, uint32_t tli, struct text *to,
                                      struct err *err);

struct destination {
    const char *data;
    const char *wal;         /* NULL: in `data` */
    const char *tablespaces; /* NULL keeps the source's locations */
    const char *work;        /* a private directory for locks and prefetched WAL */
    bool is_retry;           /* `data` holds an earlier attempt of this run */
};

enum err_code repository_restore(const struct repository *repository, const char *label,
                                 const struct destination *destination, struct err *err);

/* Fetches a WAL file. destination->data must be a data directory of its database system. */
enum err_code repository_fetch(const struct repository *repository,
                               const struct destination *destination, const char *name,
                               const char *to, struct err *err);

/* Appends a restore_command that aborts recovery on every error except a missing file. */
void repository_build_restore_command(const struct repository *repository,
                                      const struct destination *destination, struct text *to);

enum err_code repository_annotate(const struct repository *repository, const char *label,
                                  const char *key, const char *value, struct err *err);
