#pragma once
/* Adds to a new data directory what the old one holds besides the database, such as configuration
 * files, certificates and logs, as hard links where possible. They replace their namesakes. It does
 * not sync. */
#include "base/err.h"

enum err_code carry_other_files(const char *old_data, const char *new_data, struct err *err);
/* Fails with the path of an entry that could be neither linked nor copied. */
enum err_code carry_check(const char *old_data, struct err *err);
/* Removes the *.conf files among those entries, so that include_dir finds only carried ones. */
enum err_code carry_remove_conf_files(const char *new_data, struct err *err);
