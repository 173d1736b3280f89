#pragma once
/* File system checks for postgresql.data_dir. All of these functions block. */

#include "base/err.h"

/* Returns true if `path`, after following symbolic links, is a mount point. */
bool path_is_mount_point(const char *path);
/* True if entries can be created beside `path`. If its parent is missing, the nearest existing
 * ancestor is checked. Sets errno. */
bool path_has_writable_parent(const char *path);

/* True if the directory cannot be replaced by a rename, because it is a mount point or a symbolic
 * link, or its parent is not writable. */
bool data_dir_is_unrenamable(const char *data_dir);
/* Fails if the directory is unusable. The error is a phrase to print after its path. */
enum err_code data_dir_check(const char *data_dir, struct err *err);
/* Sets such a phrase: `problem`, the system's error, and the remedy that fits it. */
enum err_code data_dir_access_error(int errnum, const char *problem, struct err *err);
