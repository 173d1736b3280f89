#pragma once
/* Which backup is due. The answer depends on the repository's content and not on what this member did, so
 * a new primary continues the schedule, and any number of missed times leads to one backup. */
#include "backup/core/cron.h"
#include "cluster/backup.h"

struct due_input {
    int64_t now_s;
    int64_t started_s[BACKUP_TYPES]; /* of the newest backup of each type; 0: none */
    bool continuous;                 /* WAL has been archived without a break since a backup */
    enum backup_type interrupted;    /* begun after the newest backup, and not finished */
    struct cron schedule[BACKUP_TYPES];
};

struct due {
    enum backup_type type; /* BACKUP_NONE: nothing is scheduled */
    int64_t at_s;          /* it is due if this is not later than now */
    const char *reason;    /* static */
};

struct due due_next(const struct due_input *input);
/* The start of the newest backup that serves as one of this type; 0: none. */
int64_t due_last_start(const struct due_input *input, enum backup_type type);
/* How long to wait after this many consecutive failures. */
int64_t due_retry_s(int64_t failures);
/* The type of the directory `name` if it is a backup that began after the one labelled `newest`. */
enum backup_type due_unfinished(const char *name, const char *newest);
