#pragma once
/* The pgBackRest commands that a restore needs. Only repository_put() writes to the repository. */
#include "restore/catalog.h"
#include "restore/options.h"

enum err_code repository_catalog(const struct repository *repository, struct catalog *ret_catalog,
                                 struct err *err);
/* Sets catalog->last_archived if the repository tells it. */
void repository_date(const struct repository *repository, struct catalog *catalog);
/* A timeline whose history file is not archived has no ancestors. */
enum err_code repository_timeline(const struct repository *repository,
                                  const struct catalog *catalog, uint32_t tli,
                                  struct timeline *ret_timeline, struct err *err);

struct destination {
    const char *data;
    const char *wal;         /* NULL: in `data` */
    const char *tablespaces; /* NULL: where the source has them */
    const char *work;        /* a private directory for locks and prefetched WAL */
    bool again;              /* `data` holds an earlier attempt of this run */
};

enum err_code repository_restore(const struct repository *repository, const char *label,
                                 const struct destination *destination, struct err *err);

/* A restore_command that aborts recovery on every error except a missing file. */
void repository_restore_command(const struct repository *repository,
                                const struct destination *destination, struct text *to);

enum err_code repository_put(const struct repository *repository, const char *name,
                             const char *content, struct err *err);
