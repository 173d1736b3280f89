#pragma once
/* File and directory operations. They may block on the disk, so call them only at startup, during a
 * reload, or in the thread pool (loop_work). */
#include <sys/types.h>

#include "base/err.h"
#include "base/text.h"

/* A mode for the functions below, as PostgreSQL uses it in its data directory: private, but readable
 * by the group if the parent directory has mode 0750. */
constexpr mode_t MODE_OF_PGDATA = (mode_t)-1;

/* Appends the file's content to `to`. Errors name the file: ERR_NOT_FOUND, ERR_SYSTEM, or ERR_LIMIT
 * if it is longer than the maximum length of `to`. */
enum err_code file_read(const char *path, struct text *to, struct err *err);
/* Replaces the file atomically by renaming. Uses mode 0600 and does not fsync. Errors: ERR_SYSTEM,
 * or ERR_LIMIT if `content` has overflowed. */
enum err_code file_replace_in_directory(const char *directory, const char *name,
                                        const struct text *content, struct err *err);
/* Removes a file or a directory tree without crossing mount points. Fails with ERR_SYSTEM, even if
 * the path merely does not exist. */
enum err_code file_remove_tree(const char *path, struct err *err);

/* Replaces the file atomically: writes a temporary file, fsyncs it, renames it, and fsyncs the
 * directory. Nothing is written when it already has this content and mode. */
enum err_code file_replace(const char *path, const char *content, size_t len, mode_t mode,
                           struct err *err);

/* Like file_replace, but without fsync. After a host crash, either version may be there. */
enum err_code file_replace_unsynced(const char *path, const char *content, size_t len, mode_t mode,
                                    struct err *err);

/* Removes the file and fsyncs its directory. A missing file is not an error. */
enum err_code file_remove(const char *path, struct err *err);
bool file_exists(const char *path);
/* True if the path certainly does not exist. After EACCES or EIO, this and file_exists are
 * false. */
bool file_is_absent(const char *path);
/* True if both paths lead to one file or directory. False if either cannot be examined. */
bool file_is_same(const char *a, const char *b);

enum err_code dir_fsync(const char *path, struct err *err);
/* Flushes the whole file system that contains `path` (syncfs). */
enum err_code dir_sync_filesystem(const char *path, struct err *err);
/* Creates the directory, but not its parents. An existing directory is not an error. */
enum err_code dir_make(const char *path, mode_t mode, struct err *err);
/* Like dir_make, but also creates missing parents. */
enum err_code dir_make_all(const char *path, mode_t mode, struct err *err);
/* A missing directory counts as empty. */
enum err_code dir_is_empty(const char *path, bool *ret_empty, struct err *err);
/* Removes the directory recursively, without following links or crossing file systems. A missing
 * directory is not an error. */
enum err_code dir_remove(const char *path, struct err *err);
/* Renames, and fsyncs both parent directories. */
enum err_code dir_rename(const char *from, const char *to, struct err *err);

/* Writes "<directory>/<name>" to `buffer`, which has LIMIT_PATH bytes, and returns it. A path that
 * does not fit gives ""; pg_paths_init rejects configured paths that are long enough for that. */
const char *path_join(char *buffer, const char *directory, const char *name);
