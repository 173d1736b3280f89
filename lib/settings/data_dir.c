/* Whether PGDATA can be renamed (design part 6): it is made beside its place, and put aside before it is deleted. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/limits.h"
#include "settings/settings.h"

static bool is_mount_point(const char *path)
{
    struct statx info;
    return statx(AT_FDCWD, path, AT_NO_AUTOMOUNT, STATX_BASIC_STATS, &info) == 0 &&
           (info.stx_attributes_mask & STATX_ATTR_MOUNT_ROOT) != 0 &&
           (info.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0;
}

static bool is_link(const char *path)
{
    struct stat info;
    return lstat(path, &info) == 0 && S_ISLNK(info.st_mode);
}

const char *settings_why_fixed(const char *data_dir)
{
    char path[LIMIT_PATH];
    size_t len = strlen(data_dir);
    while (len > 1 && data_dir[len - 1] == '/')
        len--;
    (void)snprintf(path, sizeof(path), "%.*s", (int)len, data_dir);
    if (is_mount_point(path)) /* an unmounted one would look empty, too */
        return "is a mount point; move its contents to a subdirectory of the volume and "
               "set postgresql.data_dir to it";
    if (is_link(path))
        return "is a symbolic link; set postgresql.data_dir to its target";
    char *slash = strrchr(path, '/');
    if (slash == NULL)
        return NULL;
    slash[slash == path] = '\0';
    if (access(path, W_OK | X_OK) != 0 && errno != ENOENT)
        return "cannot be created or replaced because its parent directory is not "
               "writable; check the parent's owner, permissions and mount options";
    return NULL;
}
