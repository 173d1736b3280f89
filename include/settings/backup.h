#pragma once
/* The section `backup` of the local configuration, and the commands with which PostgreSQL uses
 * pgBackRest. */
#include "settings/config.h"

/* Sets the defaults of the stanza and the state directory. Errors: ERR_INVALID. */
enum err_code config_complete_backup(struct config *config, struct err *err);

/* Returns the archive_command for pgBackRest as a new string. */
char *backup_archive_command(const struct config *config);
/* Returns the restore_command as a new string. Unless `for_recovery` is set, it fails at once for
 * recovery and serves only pg_rewind and pgvigil, because an unreachable repository would delay
 * streaming and promotion. For recovery, it hides the history files of timelines above `newest` (0
 * if unknown), which belong to another server. */
char *backup_restore_command(const struct config *config, bool for_recovery, uint32_t newest);
/* Returns shell code for PGDATA that lists the history files and WAL directories in the archive
 * and, with `segments`, the files of the newest archive ID's last directory. */
char *backup_list_archive_command(const struct config *config, bool segments);
