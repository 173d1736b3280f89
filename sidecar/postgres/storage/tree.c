#include "sidecar/postgres/storage/tree.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clean.h"
#include "base/file.h"
#include "base/limits.h"

bool path_is_link(const char *path)
{
    struct stat st;
    return lstat(path, &st) == 0 && S_ISLNK(st.st_mode);
}

bool file_exists_in(const char *directory, const char *name)
{
    char path[LIMIT_PATH];
    return file_exists(path_join(path, directory, name));
}

/* Adds up the allocated bytes recursively. LIMIT_PATH bounds the depth. */
uint64_t tree_size(const char *path)
{
    char child[LIMIT_PATH];
    struct stat st;
    if (lstat(path, &st) != 0)
        return 0;
    uint64_t size = (uint64_t)st.st_blocks * 512;
    auto_dir struct dir dir = { 0 };
    if (!S_ISDIR(st.st_mode) || dir_list(path, &dir, NULL) != ERR_OK)
        return size;
    for (const char *name; (name = dir_next(&dir)) != NULL;)
        size += tree_size(path_join(child, path, name));
    return size;
}

static bool copy_content(const char *from, const char *to)
{
    auto_close int in = open(from, O_RDONLY | O_CLOEXEC);
    if (in < 0)
        return false;
    auto_close int out = open(to, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, 0600);
    if (out < 0)
        return false;
    for (ssize_t sent; (sent = sendfile(out, in, NULL, 1 << 24)) != 0;)
        if (sent < 0 && errno != EINTR)
            return false;
    /* Check that the source still exists: PostgreSQL recycles a WAL segment by renaming and then
     * overwriting it. */
    return fsync(out) == 0 && file_exists(from);
}

enum err_code file_copy(const char *from, const char *to, struct err *err)
{
    char temporary[LIMIT_PATH + 8];
    (void)snprintf(temporary, sizeof(temporary), "%s.tmp", to);
    if (copy_content(from, temporary))
        return dir_rename(temporary, to, err);
    enum err_code code = err_errno(err, errno, "could not copy %s to %s", from, to);
    (void)unlink(temporary);
    return code;
}

/* Copies a file or symbolic link. A copy of another user's file gets mode 0400, because PostgreSQL
 * refuses a key file that it owns if others may read it. */
static enum err_code copy_entry(const char *from, const char *to, struct err *err)
{
    char target[LIMIT_PATH] = "";
    struct stat st;
    if (lstat(from, &st) != 0)
        return err_errno(err, errno, "could not read %s", from);
    if (!S_ISLNK(st.st_mode)) {
        enum err_code code = file_copy(from, to, err);
        if (code == ERR_OK)
            (void)chmod(to, st.st_uid == geteuid() ? st.st_mode & 0777 : 0400);
        return code;
    }
    char temporary[LIMIT_PATH + 8];
    (void)snprintf(temporary, sizeof(temporary), "%s.tmp", to);
    (void)unlink(temporary);
    if (readlink(from, target, sizeof(target) - 1) < 0 || symlink(target, temporary) != 0)
        return err_errno(err, errno, "could not copy %s to %s", from, to);
    return dir_rename(temporary, to, err);
}

enum err_code tree_move(const char *from, const char *to, struct err *err)
{
    char source[LIMIT_PATH], target[LIMIT_PATH];
    if (dir_rename(from, to, NULL) == ERR_OK)
        return ERR_OK;
    auto_dir struct dir dir = { 0 };
    struct stat st;
    bool is_directory = lstat(from, &st) == 0 && S_ISDIR(st.st_mode);
    enum err_code code = is_directory ? dir_list(from, &dir, err) : copy_entry(from, to, err);
    if (code == ERR_OK && is_directory)
        code = dir_make(to, 0700, err);
    for (const char *name; code == ERR_OK && (name = dir_next(&dir)) != NULL;)
        code = tree_move(path_join(source, from, name), path_join(target, to, name), err);
    if (code == ERR_OK && remove(from) != 0)
        return err_errno(err, errno, "could not remove %s", from);
    return code;
}
