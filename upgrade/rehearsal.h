#pragma once
/* "pgvigil-upgrade check": upgrades a twin of the primary, and reports. With --json it prints
 * {"from", "to", "pause", "obstacles", "afterwards"}; the pause is in seconds. */
#include "upgrade/options.h"

/* Succeeds if nothing prevents the upgrade, or if the server already has the new version. */
enum err_code rehearsal_run(const struct upgrade_options *options, const char *private_dir,
                            struct err *err);
