#pragma once
/* File and directory operations. All of them may block, so they are for the thread pool only. A
 * file is replaced atomically: write a temporary file, fsync it, rename it, and fsync the
 * directory. */
#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

#include "base/err.h"
#include "base/file.h"

#define LOST_AND_FOUND "lost+found"

/* Replaces the file. Nothing is written when it already has this content and mode. */
enum err_code file_replace(const char *path, const char *content, size_t len, mode_t mode,
                           struct err *err);

/* Like file_replace, but without fsync. After a host crash, either version may be there. */
enum err_code file_replace_unsynced(const char *path, const char *content, size_t len, mode_t mode,
                                    struct err *err);

/* A missing file is not an error. */
enum err_code file_remove(const char *path, struct err *err);
bool file_exists(const char *path);
/* Not the negation of file_exists: after an error such as EACCES or EIO, both return false. */
bool file_is_absent(const char *path);

enum err_code dir_fsync(const char *path, struct err *err);
/* Flushes the whole file system that contains `path` (syncfs). */
enum err_code dir_sync_filesystem(const char *path, struct err *err);
/* Does not create missing parents. An existing directory is not an error. */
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
