#pragma once
/* The steps shared by restore and verify, from reading the repository to running a server. */
#include <jansson.h>

#include "restore/lineage.h"
#include "restore/server.h"

struct recovery {
    const struct options *options;
    struct catalog catalog; /* only the backups that lead to `timeline` */
    struct lineage lineage;
    uint32_t own_timeline;   /* the source cluster's present one */
    uint32_t timeline;       /* the one to follow */
    struct timeline history; /* of that timeline; not for a verification */
    uint32_t used_timeline;  /* recovery must end on a later one; 0: PostgreSQL chooses */
    size_t chosen;           /* index in the catalog */
    char work[LIMIT_PATH];
    struct destination destination;
    struct server server;
    struct text auto_conf; /* the source's postgresql.auto.conf */
    json_t *settings;      /* its dynamic settings at the time of the backup, or NULL */
};

/* Reads the repository, chooses a backup and finds PostgreSQL. Nothing is downloaded yet. Returns
 * ERR_NOT_FOUND if there is no backup. Call recovery_done() even after a failure. */
enum err_code recovery_prepare(struct recovery *recovery, const struct options *options,
                               struct err *err);
/* Restores the chosen backup to `destination` and runs `server` on it. */
enum err_code recovery_run(struct recovery *recovery, struct err *err);
void recovery_done(struct recovery *recovery);

/* Appends the recoverable time range to `err`. */
enum err_code recovery_append_window_to_error(const struct recovery *recovery, struct err *err);

/* For a recovery without a backup: the parts of the functions above that need no repository. */
void recovery_init(struct recovery *recovery, const struct options *options);
enum err_code recovery_make_work_dir(struct recovery *recovery, struct err *err);
enum err_code recovery_reserve_timelines(const struct recovery *recovery, struct err *err);
