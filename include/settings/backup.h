#pragma once
/* The section `backup` of the local configuration, and the commands with which PostgreSQL uses
 * pgBackRest. */
#include "settings/config.h"

#define BACKUP_WRAPPER "pgvigil-restore" /* runs pgBackRest for these commands */
#define ARCHIVE_LIST_RESPONDS                                                                      \
    "the repository responds" /* a line of archive-list, before the names */

/* Sets the defaults of the stanza and the state directory. Errors: ERR_INVALID. */
enum err_code config_complete_backup(struct config *config, struct err *err);

/* Returns the archive_command for pgBackRest as a new string. */
char *backup_archive_command(const struct config *config);
/* Returns the restore_command as a new string. Unless `for_recovery` is set, it fails at once for
 * recovery and serves only pg_rewind and pgvigil, because an unreachable repository would delay
 * streaming and promotion. For recovery, it hides the history files of timelines above `newest` (0
 * if unknown), which belong to another server. */
char *backup_restore_command(const struct config *config, bool for_recovery, uint32_t newest);
/* Returns a command of the same form that lists the end of the archive (restore/archive.c). */
char *backup_list_archive_command(const struct config *config);
