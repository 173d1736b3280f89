#pragma once
/* Which release of pgBackRest can read a major version's WAL and control file. No I/O. */

#include "base/err.h"

/* False if the release that the images and Debian 13 have is enough. */
bool pgbackrest_needs_check(int major);
/* `output` is that of "pgbackrest version" or "pgbackrest help". Fails with ERR_REFUSED only if it
 * names a release that is too old. The error has no remedy; that is PGBACKREST_REMEDY. */
enum err_code pgbackrest_check_version(const char *output, int major, struct err *err);
