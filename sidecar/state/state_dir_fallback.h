#pragma once
/* The default state directory of an instance that may not create one beside its data directory. It
 * is in /var/lib/pgvigil or in ~/.pgvigil, and is named after the data directory. Blocks. */

#include "base/err.h"
#include "base/limits.h"

/* True if `dir` is the data directory or below it, where a clone or rewind would replace it. */
bool state_dir_is_inside_data_dir(const char *dir, const char *data_dir);
/* True if a fallback state directory for `data_dir` exists already. */
bool state_dir_fallback_exists(const char *data_dir);
/* Returns the directory that exists, or else the first that can be created. ERR_INVALID: none
 * can. */
enum err_code state_dir_fallback(const char *data_dir, char ret_dir[LIMIT_PATH], struct err *err);
