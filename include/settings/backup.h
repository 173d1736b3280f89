#pragma once
/* The section `backup` of the local configuration, and the commands with which PostgreSQL uses
 * pgBackRest. */
#include "settings/config.h"

/* Sets the defaults of the stanza and the state directory. Errors: ERR_INVALID. */
enum err_code config_complete_backup(struct config *config, struct err *err);

/* These return new strings. */
char *backup_archive_command(const struct config *config);
/* Recovery waits for restore_command before it streams or promotes, so an unreachable repository
 * would delay both. Unless `for_recovery` is set, the command therefore serves only pg_rewind and
 * the archive ledger. Otherwise it hides the history files of timelines above `newest` (0 if
 * unknown), which belong to another server. */
char *backup_restore_command(const struct config *config, bool for_recovery, uint32_t newest);
