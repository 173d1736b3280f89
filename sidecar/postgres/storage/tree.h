#pragma once
/* Measures, copies and moves files and directory trees. All of it blocks: thread pool only. */
#include <stdint.h>

#include "base/dir.h"
#include "base/err.h"
#include "sidecar/core/health/space.h"

bool path_is_link(const char *path);
bool file_exists_in(const char *directory, const char *name);
/* Returns the bytes allocated to a file or tree. Symbolic links are not followed, and what
 * cannot be read is not counted. */
uint64_t tree_size(const char *path);
/* Copies a file atomically and durably, with mode 0600. Follows a symbolic link. */
enum err_code file_copy(const char *from, const char *to, struct err *err);
/* Moves a file or tree, also between file systems. A symbolic link stays one. An interrupted move
 * can be repeated. */
enum err_code tree_move(const char *from, const char *to, struct err *err);
