#pragma once
/* Decides which backup is due. The answer depends on the repository's content and not on what this
 * member did, so a new primary continues the schedule, and any number of missed runs leads to one
 * backup. */
#include "backup/core/cron.h"
#include "cluster/backup.h"

struct due_input {
    int64_t now_s;
    int64_t started_s[BACKUP_TYPES]; /* of the newest backup of each type; 0: none */
    bool continuous;                 /* WAL has been archived without a break since a backup */
    /* Type of a backup that began after the newest and did not finish. */
    enum backup_type interrupted;
    struct cron schedule[BACKUP_TYPES];
};

struct due {
    enum backup_type type; /* BACKUP_NONE: nothing is scheduled */
    int64_t at_s;          /* the backup is due once this time is reached */
    const char *reason;    /* for the log; a static string */
};

struct due due_next_backup(const struct due_input *input);
/* How long to wait after this many consecutive failures. */
int64_t backup_retry_delay_s(int64_t failures);
/* If the repository directory `name` is a backup that began after the one labelled `newest`,
 * returns its type; otherwise BACKUP_NONE. */
enum backup_type unfinished_backup_type(const char *name, const char *newest);
