#pragma once
/* Measures, copies and moves files and directory trees. All of it blocks: thread pool only. */
#include <dirent.h>
#include <stdint.h>

#include "base/err.h"
#include "sidecar/core/health/space.h"

static inline void dir_cleanup(DIR **dir)
{
    if (*dir != NULL)
        closedir(*dir);
}
#define auto_dir __attribute__((cleanup(dir_cleanup)))

/* The next name other than "." and "..". NULL at the end, or if `dir` is NULL. */
const char *dir_next(DIR *dir);

bool path_is_link(const char *path);
bool file_exists_in(const char *directory, const char *name);
/* Returns the bytes allocated to a file or tree. Symbolic links are not followed. */
uint64_t tree_size(const char *path);
/* Copies a file atomically and durably, with mode 0600. Follows a symbolic link. */
enum err_code file_copy(const char *from, const char *to, struct err *err);
/* Moves a file or tree, also between file systems. A symbolic link stays one. An interrupted move
 * can be repeated. */
enum err_code tree_move(const char *from, const char *to, struct err *err);
