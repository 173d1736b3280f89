#include "base/dir.h"

#include <dirent.h>
#include <errno.h>
#include <string.h>

enum { NAMES_MAX_BYTES = 1 << 28 }; /* over 20 million relation files */

void dir_done(struct dir *dir)
{
    text_done(&dir->names);
    *dir = (struct dir){ 0 };
}

/* Returns an errno value, or 0. */
static int read_names(DIR *stream, struct text *names)
{
    for (;;) {
        errno = 0;
        const struct dirent *entry = readdir(stream);
        if (entry == NULL)
            return errno;
        if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0)
            text_add_bytes(names, entry->d_name, strlen(entry->d_name) + 1);
    }
}

static enum err_code list(const char *path, bool may_be_absent, struct dir *dir, struct err *err)
{
    dir_done(dir);
    DIR *stream = opendir(path);
    if (stream == NULL && may_be_absent && (errno == ENOENT || errno == ENOTDIR))
        return ERR_OK;
    if (stream == NULL)
        return err_errno(err, errno, "cannot open directory %s", path);
    dir->names = text_new(NAMES_MAX_BYTES);
    int error = read_names(stream, &dir->names);
    (void)closedir(stream);
    if (error == 0 && !dir->names.overflow)
        return ERR_OK;
    dir_done(dir);
    return error != 0 ? err_errno(err, error, "cannot read directory %s", path)
                      : err_set(err, ERR_LIMIT, "directory %s has too many entries", path);
}

enum err_code dir_list(const char *path, struct dir *dir, struct err *err)
{
    return list(path, false, dir, err);
}

enum err_code dir_list_if_exists(const char *path, struct dir *dir, struct err *err)
{
    return list(path, true, dir, err);
}

const char *dir_next(struct dir *dir)
{
    if (dir->next >= dir->names.len)
        return NULL;
    const char *name = dir->names.data + dir->next;
    dir->next += strlen(name) + 1;
    return name;
}

void dir_rewind(struct dir *dir)
{
    dir->next = 0;
}
