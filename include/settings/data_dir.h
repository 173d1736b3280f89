#pragma once
/* File system checks for postgresql.data_dir. All of these functions block. */
#include <stdbool.h>

/* Returns true if `path`, after following symbolic links, is a mount point. */
bool path_is_mount_point(const char *path);
/* True if entries can be created beside `path`. If its parent is missing, the nearest existing
 * ancestor is checked. */
bool path_has_writable_parent(const char *path);

/* True if the directory cannot be replaced by a rename, because it is a mount point or a symbolic
 * link, or its parent is not writable. */
bool data_dir_is_unrenamable(const char *data_dir);
/* Returns why the directory is unusable, as a phrase to print after its path, or NULL if it is
 * usable. */
const char *data_dir_problem(const char *data_dir);
