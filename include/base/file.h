#pragma once
/* Files as a whole. Touches the disk: at start, at a reload, or beside the loop (loop_work). */
#include "base/err.h"
#include "base/text.h"

/* Appends the file's content. Errors, with its name: ERR_NOT_FOUND, ERR_SYSTEM, ERR_LIMIT (longer than
 * `to` may grow). */
enum err_code file_read(const char *path, struct text *to, struct err *err);
/* Replaces the file by renaming, so that readers see it whole. Mode 0600, and no fsync. Errors: ERR_SYSTEM,
 * ERR_LIMIT (`content` has overflowed). */
enum err_code file_publish(const char *directory, const char *name, const struct text *content,
                           struct err *err);
/* A file, or a directory with everything in it, on its file system. ERR_SYSTEM, also when it is not there. */
enum err_code file_remove_tree(const char *path, struct err *err);
