#include "settings/data_dir.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/limits.h"
#include "base/text.h"

static bool is_on_other_device(const char *path)
{
    char above[LIMIT_PATH + 4];
    struct stat info, parent;
    (void)snprintf(above, sizeof(above), "%s/..", path);
    return stat(path, &info) == 0 && stat(above, &parent) == 0 && info.st_dev != parent.st_dev;
}

/* Falls back to comparing devices, because kernels before 5.8 lack STATX_ATTR_MOUNT_ROOT. */
bool path_is_mount_point(const char *path)
{
    struct statx info;
    if (statx(AT_FDCWD, path, AT_NO_AUTOMOUNT, STATX_BASIC_STATS, &info) != 0 ||
        (info.stx_attributes_mask & STATX_ATTR_MOUNT_ROOT) == 0)
        return is_on_other_device(path);
    return (info.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0;
}

/* Returns 0 if the nearest existing ancestor of `path` is writable, else an errno. */
static int parent_write_errno(const char *path)
{
    char parent[LIMIT_PATH];
    (void)text_copy(parent, sizeof(parent), path);
    for (char *slash; (slash = strrchr(parent, '/')) != NULL;) {
        slash[slash == parent] = '\0';
        if (access(parent, W_OK | X_OK) == 0)
            return 0;
        if (errno != ENOENT || slash == parent)
            return errno;
    }
    return ENOENT;
}

bool path_has_writable_parent(const char *path)
{
    errno = parent_write_errno(path);
    return errno == 0;
}

/* A parent counts as not writable only for EACCES. A read-only volume (EROFS) is a temporary fault
 * and must not change the directory layout. */
bool data_dir_is_unrenamable(const char *data_dir)
{
    struct stat info;
    if (lstat(data_dir, &info) != 0)
        return false;
    return S_ISLNK(info.st_mode) || path_is_mount_point(data_dir) ||
           parent_write_errno(data_dir) == EACCES;
}

enum err_code data_dir_access_error(int errnum, const char *problem, struct err *err)
{
    (void)err_errno(err, errnum, "%s", problem);
    const struct err cause = *err;
    return err_set(err, ERR_SYSTEM, "%s; check %s", cause.text,
                   errnum == EACCES || errnum == EPERM ? "its owner and permissions"
                                                       : "the path, its volume and the kernel log");
}

enum err_code data_dir_check(const char *data_dir, struct err *err)
{
    struct stat info;
    if (stat(data_dir, &info) == 0) {
        if (!S_ISDIR(info.st_mode))
            return err_set(err, ERR_INVALID, "is not a directory");
        if (data_dir_is_unrenamable(data_dir) && info.st_uid != geteuid())
            return err_set(err, ERR_INVALID,
                           "belongs to another user; PostgreSQL must own it (chown)");
        return ERR_OK;
    }
    if (errno != ENOENT)
        return data_dir_access_error(errno, "is not accessible", err);
    if (lstat(data_dir, &info) == 0)
        return err_set(err, ERR_INVALID,
                       "is a symbolic link to a directory that does not exist; mount or create it");
    int errnum = parent_write_errno(data_dir);
    if (errnum == EACCES)
        return err_set(err, ERR_INVALID,
                       "cannot be created because its parent directory is not writable; create it "
                       "for the user that runs PostgreSQL");
    return errnum != 0 ? data_dir_access_error(errnum, "cannot be created", err) : ERR_OK;
}
