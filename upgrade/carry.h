#pragma once
/* pg_upgrade moves only the database. This adds what else the old data directory holds, such as
 * configuration files, certificates and logs, as hard links where possible. It does not sync. */
#include "base/err.h"

enum err_code carry_other_files(const char *old_data, const char *new_data, struct err *err);
