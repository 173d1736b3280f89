#pragma once
/* "pgvigil-upgrade files": checks that the new version is installed with the files that the
 * databases use. The variable USED_FILES has one per line, as lib/NAME or share/PATH. A file counts
 * only if the old version has it there, because others are found through a search path. The new
 * version must also accept the parameters in --old-data, which a standby keeps. */
#include "upgrade/options.h"

/* For the sidecar, the error begins with "missing: " or "rejected: " in those two cases. */
enum err_code installed_check(const struct upgrade_options *options, struct err *err);
