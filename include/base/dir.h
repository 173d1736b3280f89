#pragma once
/* Lists a directory. All names are read before the first is used, so that an unreadable directory is an
 * error, and never an empty or a shorter one (I2). It may block on the disk, like base/file.h. */
#include "base/err.h"
#include "base/text.h"

struct dir {
    struct text names; /* each with its terminator */
    size_t next;
};

void dir_done(struct dir *dir);
#define auto_dir __attribute__((cleanup(dir_done)))

/* `dir` must be zeroed or a former listing. After an error (ERR_SYSTEM or ERR_LIMIT) it has no names. */
[[nodiscard]] enum err_code dir_list(const char *path, struct dir *dir, struct err *err);
/* The same, but a directory that certainly does not exist has no names. */
[[nodiscard]] enum err_code dir_list_if_exists(const char *path, struct dir *dir, struct err *err);

/* The next name other than "." and "..", in no particular order; NULL at the end. */
const char *dir_next(struct dir *dir);
void dir_rewind(struct dir *dir);
