#pragma once
/* "pgvigil-upgrade files": checks that the new version is installed with the files that the
 * databases use. The variable USED_FILES has one per line, as lib/NAME or share/PATH. A file counts
 * only if the old version has it there, because others are found through a search path. */
#include "upgrade/options.h"

/* ERR_NOT_FOUND: the error is the path of the first missing file. */
enum err_code installed_check(const struct upgrade_options *options, struct err *err);
