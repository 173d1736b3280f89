#include "base/file.h"

#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <stdio.h>

#include "base/clean.h"
#include "base/limits.h"

static enum err_code read_all(int fd, const char *path, struct text *text, struct err *err)
{
    char chunk[8192];
    for (;;) {
        ssize_t got = read(fd, chunk, sizeof(chunk));
        if (got == 0)
            break;
        if (got < 0 && errno == EINTR)
            continue;
        if (got < 0)
            return err_errno(err, errno, "could not read %s", path);
        text_add_bytes(text, chunk, (size_t)got);
        if (text->overflow)
            return err_set(err, ERR_LIMIT, "%s is longer than %zu bytes", path, text->max);
    }
    return ERR_OK;
}

enum err_code file_read(const char *path, struct text *to, struct err *err)
{
    auto_close int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0 && errno == ENOENT)
        return err_set(err, ERR_NOT_FOUND, "%s does not exist", path);
    if (fd < 0)
        return err_errno(err, errno, "could not open %s", path);
    auto_text struct text text = text_new(to->max);
    enum err_code code = read_all(fd, path, &text, err);
    if (code == ERR_OK)
        text_add_bytes(to, text_str(&text), text.len);
    return code;
}

enum err_code file_publish(const char *directory, const char *name, const struct text *content,
                           struct err *err)
{
    char path[2 * LIMIT_PATH], temp_path[2 * LIMIT_PATH];
    (void)snprintf(path, sizeof(path), "%s/%s", directory, name);
    (void)snprintf(temp_path, sizeof(temp_path), "%s/%s.new", directory, name);
    if (content->overflow)
        return err_set(err, ERR_LIMIT, "%s would exceed %zu bytes", path, content->max);
    errno = ENOSPC; /* reported if the write is short */
    auto_close int fd =
        open(temp_path, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (fd < 0 || write(fd, text_str(content), content->len) != (ssize_t)content->len ||
        rename(temp_path, path) != 0)
        return err_errno(err, errno, "could not write %s", path);
    return ERR_OK;
}

static int remove_entry(const char *path, const struct stat *st, int type, struct FTW *ftw)
{
    (void)st;
    (void)type;
    (void)ftw;
    return remove(path);
}

enum err_code file_remove_tree(const char *path, struct err *err)
{
    if (nftw(path, remove_entry, 32, FTW_DEPTH | FTW_PHYS | FTW_MOUNT) != 0)
        return err_errno(err, errno, "could not remove %s", path);
    return ERR_OK;
}
