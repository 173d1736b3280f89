#pragma once
/* Adds to a new data directory what the old one holds besides the database, such as configuration
 * files, certificates and logs, as hard links where possible. They replace their namesakes. It does
 * not sync. */
#include "base/err.h"

enum err_code carry_other_files(const char *old_data, const char *new_data, struct err *err);
/* Fails with the path of an entry that could be neither linked nor copied. */
enum err_code carry_check(const char *old_data, struct err *err);
/* For a restore, after which extensions need their files as they were recovered. Carries only
 * configuration, TLS files and logs, and the top-level files that `new_data` lacks. It removes
 * the other *.conf files from directories that the configuration includes. */
enum err_code carry_configuration(const char *old_data, const char *new_data, struct err *err);
