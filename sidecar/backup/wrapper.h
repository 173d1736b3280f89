#pragma once
/* Provides the program of the built-in archive_command and restore_command. */
#include "settings/config.h"

/* Sets config->backup.wrapper to the pgvigil-restore that was installed with this sidecar. A guard
 * in another container may have none or an older one, so it gets a copy. Blocks. */
void backup_provide_wrapper(struct config *config);
