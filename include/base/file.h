#pragma once
/* Whole-file operations. They may block on the disk, so call them only at startup, during a reload,
 * or in the thread pool (loop_work). */
#include "base/err.h"
#include "base/text.h"

/* Appends the file's content to `to`. Errors name the file: ERR_NOT_FOUND, ERR_SYSTEM, or ERR_LIMIT
 * if it is longer than the maximum length of `to`. */
enum err_code file_read(const char *path, struct text *to, struct err *err);
/* Replaces the file atomically by renaming. Uses mode 0600 and does not fsync. Errors: ERR_SYSTEM,
 * or ERR_LIMIT if `content` has overflowed. */
enum err_code file_publish(const char *directory, const char *name, const struct text *content,
                           struct err *err);
/* Removes a file or a directory tree without crossing mount points. Fails with ERR_SYSTEM, even if
 * the path merely does not exist. */
enum err_code file_remove_tree(const char *path, struct err *err);
