#pragma once
/* Measuring, copying and moving files and directory trees. Everything here blocks: thread pool
 * only. */
#include <dirent.h>
#include <stdint.h>

#include "base/err.h"
#include "sidecar/core/space.h"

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
/* Allocated bytes. Symbolic links are not followed. */
uint64_t tree_size(const char *path);
/* Atomic and durable. Follows a symbolic link; the copy has mode 0600. */
enum err_code file_copy(const char *from, const char *to, struct err *err);
/* Moves a file or tree, also between file systems. A symbolic link stays one. An interrupted move
 * can be repeated. */
enum err_code tree_move(const char *from, const char *to, struct err *err);
