#include "base/file.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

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

enum err_code file_replace_in_directory(const char *directory, const char *name,
                                        const struct text *content, struct err *err)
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

static int remove_entry(const char *path, const struct stat *, int, struct FTW *)
{
    return remove(path);
}

enum err_code file_remove_tree(const char *path, struct err *err)
{
    if (nftw(path, remove_entry, 32, FTW_DEPTH | FTW_PHYS | FTW_MOUNT) != 0)
        return err_errno(err, errno, "could not remove %s", path);
    return ERR_OK;
}

const char *path_join(char *buffer, const char *directory, const char *name)
{
    int len = snprintf(buffer, LIMIT_PATH, "%s/%s", directory, name);
    if (len < 0 || len >= LIMIT_PATH)
        buffer[0] = '\0'; /* an empty path makes any use of it fail */
    return buffer;
}

static bool file_has_content_and_mode(const char *path, const char *content, size_t len,
                                      mode_t mode)
{
    struct stat st;
    if (stat(path, &st) != 0 || (st.st_mode & 07777) != mode || (size_t)st.st_size != len)
        return false;
    auto_text struct text text = text_new(len + 1);
    return file_read(path, &text, NULL) == ERR_OK && text.len == len &&
           memcmp(text_str(&text), content, len) == 0;
}

static enum err_code write_all(int fd, const char *path, const char *content, size_t len,
                               struct err *err)
{
    size_t at = 0;
    while (at < len) {
        ssize_t written = write(fd, content + at, len - at);
        if (written < 0 && errno == EINTR)
            continue;
        if (written < 0)
            return err_errno(err, errno, "cannot write %s", path);
        at += (size_t)written;
    }
    return ERR_OK;
}

static const char *parent_directory(const char *path, char *buffer)
{
    const char *slash = strrchr(path, '/');
    size_t len = slash == NULL ? 0 : (size_t)(slash - path);
    snprintf(buffer, LIMIT_PATH, "%.*s", (int)len, path);
    if (slash == NULL)
        return ".";
    return len == 0 ? "/" : buffer;
}

/* `full` is 0640 for a file and 0750 for a directory. */
static mode_t resolve_mode(const char *path, mode_t mode, mode_t full)
{
    char parent[LIMIT_PATH];
    struct stat st;
    if (mode != MODE_OF_PGDATA)
        return mode;
    bool group = stat(parent_directory(path, parent), &st) == 0 && (st.st_mode & 0777) == 0750;
    return group ? full : full & 0700;
}

enum err_code dir_fsync(const char *path, struct err *err)
{
    auto_close int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return err_errno(err, errno, "cannot open directory %s", path);
    if (fsync(fd) != 0)
        return err_errno(err, errno, "cannot fsync directory %s", path);
    return ERR_OK;
}

enum err_code dir_sync_filesystem(const char *path, struct err *err)
{
    auto_close int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0 || syncfs(fd) != 0)
        return err_errno(err, errno, "cannot sync the file system of %s", path);
    return ERR_OK;
}

struct content {
    const char *bytes;
    size_t len;
    mode_t mode;
    bool durable;
};

static enum err_code write_and_rename(const char *path, const struct content *content,
                                      struct err *err)
{
    char temporary[LIMIT_PATH + 8];
    snprintf(temporary, sizeof(temporary), "%s.tmp", path);
    (void)unlink(temporary);
    auto_close int fd = open(temporary, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC | O_NOFOLLOW, 0600);
    if (fd < 0)
        return err_errno(err, errno, "cannot create %s", temporary);
    if (fchmod(fd, content->mode) != 0)
        return err_errno(err, errno, "cannot set the mode of %s", temporary);
    enum err_code code = write_all(fd, temporary, content->bytes, content->len, err);
    if (code == ERR_OK && content->durable && fsync(fd) != 0)
        code = err_errno(err, errno, "cannot fsync %s", temporary);
    if (code != ERR_OK) {
        (void)unlink(temporary);
        return code;
    }
    if (rename(temporary, path) != 0)
        return err_errno(err, errno, "cannot rename %s", temporary);
    return ERR_OK;
}

static enum err_code replace_if_changed(const char *path, const struct content *content,
                                        struct err *err)
{
    char parent[LIMIT_PATH];
    if (file_has_content_and_mode(path, content->bytes, content->len, content->mode))
        return ERR_OK;
    enum err_code code = write_and_rename(path, content, err);
    return code == ERR_OK && content->durable ? dir_fsync(parent_directory(path, parent), err)
                                              : code;
}

enum err_code file_replace(const char *path, const char *content, size_t len, mode_t mode,
                           struct err *err)
{
    const struct content durable = { content, len, resolve_mode(path, mode, 0640), true };
    return replace_if_changed(path, &durable, err);
}

enum err_code file_replace_unsynced(const char *path, const char *content, size_t len, mode_t mode,
                                    struct err *err)
{
    const struct content unsynced = { content, len, resolve_mode(path, mode, 0640), false };
    return replace_if_changed(path, &unsynced, err);
}

enum err_code file_remove(const char *path, struct err *err)
{
    char parent[LIMIT_PATH];
    if (unlink(path) != 0)
        return errno == ENOENT ? ERR_OK : err_errno(err, errno, "cannot remove %s", path);
    return dir_fsync(parent_directory(path, parent), err);
}

bool file_exists(const char *path)
{
    struct stat st;
    return lstat(path, &st) == 0;
}

bool file_is_absent(const char *path)
{
    struct stat st;
    return lstat(path, &st) != 0 && (errno == ENOENT || errno == ENOTDIR);
}

bool file_is_same(const char *a, const char *b)
{
    struct stat first, second;
    return stat(a, &first) == 0 && stat(b, &second) == 0 && first.st_dev == second.st_dev &&
           first.st_ino == second.st_ino;
}

enum err_code dir_make(const char *path, mode_t mode, struct err *err)
{
    char parent[LIMIT_PATH];
    mode_t wanted = resolve_mode(path, mode, 0750);
    if (mkdir(path, wanted) != 0)
        return errno == EEXIST ? ERR_OK : err_errno(err, errno, "cannot create %s", path);
    if ((wanted & 0077) != 0)
        (void)chmod(path, wanted); /* whatever the umask */
    return dir_fsync(parent_directory(path, parent), err);
}

enum err_code dir_make_all(const char *path, mode_t mode, struct err *err)
{
    char part[LIMIT_PATH];
    enum err_code code = ERR_OK;
    for (size_t len = 1; code == ERR_OK && len <= strlen(path); len++) {
        if (path[len] != '/' && path[len] != '\0')
            continue;
        (void)snprintf(part, sizeof(part), "%.*s", (int)len, path);
        code = file_exists(part) ? ERR_OK : dir_make(part, mode, err);
    }
    return code;
}

enum err_code dir_is_empty(const char *path, bool *ret_empty, struct err *err)
{
    DIR *dir = opendir(path);
    if (dir == NULL && errno == ENOENT) {
        *ret_empty = true;
        return ERR_OK;
    }
    if (dir == NULL)
        return err_errno(err, errno, "cannot open directory %s", path);
    bool empty = true;
    errno = 0;
    for (const struct dirent *entry = readdir(dir); entry != NULL; entry = readdir(dir))
        if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0)
            empty = false;
    int error = errno;
    closedir(dir);
    if (error != 0)
        return err_errno(err, error, "cannot read directory %s", path);
    *ret_empty = empty;
    return ERR_OK;
}

enum err_code dir_remove(const char *path, struct err *err)
{
    char parent[LIMIT_PATH];
    if (!file_exists(path))
        return ERR_OK;
    enum err_code code = file_remove_tree(path, err);
    return code == ERR_OK ? dir_fsync(parent_directory(path, parent), err) : code;
}

enum err_code dir_rename(const char *from, const char *to, struct err *err)
{
    char parent[LIMIT_PATH];
    if (rename(from, to) != 0)
        return err_errno(err, errno, "cannot rename %s to %s", from, to);
    enum err_code code = dir_fsync(parent_directory(to, parent), err);
    return code == ERR_OK ? dir_fsync(parent_directory(from, parent), err) : code;
}
