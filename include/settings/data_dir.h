#pragma once
/* What the file system allows to be done with postgresql.data_dir. Everything here blocks. */
#include <stdbool.h>

/* Follows symbolic links. */
bool path_is_mount_point(const char *path);
/* May entries be created beside it? Missing parents count as the nearest one that exists. */
bool path_has_writable_parent(const char *path);

/* It cannot be created or replaced by a rename: a mount point, a symbolic link, or a directory whose
 * parent is not writable. */
bool data_dir_is_fixed(const char *data_dir);
/* Why no data can be put there, to be read after its path; NULL: nothing is in the way. */
const char *data_dir_obstacle(const char *data_dir);
