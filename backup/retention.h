#pragma once
/* Reads the retention from `pgbackrest help`. A configuration can set it for one command only, and
 * a separate expire must remove what the backup command would have. Also plans the expiry around a
 * backup that has to stay. */

#include "pgbackrest/stanza.h"
#include "program/subprocess.h"

enum { RETENTION_MAX = 9999999 }; /* pgBackRest's value for keeping everything */

/* These take the help of whole commands. */
bool retention_is_automatic(const char *backup_help);
/* False if the two may differ. The help hides the values of several repositories. */
bool retention_is_same(const char *backup_help, const char *expire_help);

/* Adds what a line from the log of `expire --dry-run` would remove to the object `overdue`. The keys
 * are the backups' labels, and "wal". */
void retention_note_overdue(json_t *overdue, const char *line);

struct partial_expiry {
    json_t *sets;     /* labels for `expire --set`, which removes their dependents too; owned */
    int wal_of_fulls; /* the value for repo-retention-archive, in full backups */
    bool cuts_wal;    /* the spared backup loses the WAL that follows it */
};

/* Plans to remove what is overdue in the first repository, except `spared` and the backups from its
 * full backup up to it. */
struct partial_expiry retention_spare(const struct stanza *stanza, const json_t *overdue,
                                      const char *spared);

/* Gives `expire` the backup command's value of repo-`option` in one repository, if its own differs.
 * Takes the two commands' help of that option. */
void retention_add_argument(struct command_line *expire, const char *option, int repo,
                            const char *backup_help, const char *expire_help);

/* The value in the help of one option; empty if it is not set. */
struct text retention_current_value(const char *help, int repo);
