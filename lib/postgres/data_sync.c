#include "postgres/data_sync.h"

#include <errno.h>
#include <linux/magic.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/utsname.h>

#include "base/dir.h"
#include "base/file.h"
#include "base/limits.h"

enum { ZFS_MAGIC = 0x2FC12FC1 };

bool data_sync_kernel_reports_errors(const char *release)
{
    char *rest;
    long major = strtol(release, &rest, 10);
    return major > 5 || (major == 5 && *rest == '.' && strtol(rest + 1, NULL, 10) >= 8);
}

/* On FUSE and some network file systems, syncfs does not ask the server to sync. */
static bool is_reliable_at(const char *path)
{
    static const uint32_t local[] = { EXT4_SUPER_MAGIC,     XFS_SUPER_MAGIC, BTRFS_SUPER_MAGIC,
                                      F2FS_SUPER_MAGIC,     ZFS_MAGIC,       TMPFS_MAGIC,
                                      OVERLAYFS_SUPER_MAGIC };
    struct utsname kernel;
    struct statfs fs;
    if (uname(&kernel) != 0 || !data_sync_kernel_reports_errors(kernel.release) ||
        statfs(path, &fs) != 0)
        return false;
    for (size_t i = 0; i < sizeof(local) / sizeof(local[0]); i++)
        if ((uint32_t)fs.f_type == local[i])
            return true;
    return false;
}

typedef enum err_code volume_fn(const char *path, struct err *err);

static enum err_code visit_if_elsewhere(const char *path, dev_t device, volume_fn *visit,
                                        struct err *err)
{
    struct stat st;
    return stat(path, &st) == 0 && st.st_dev == device ? ERR_OK : visit(path, err);
}

/* Each of these can be a link or a mount point. */
static enum err_code visit_volumes(const char *data, volume_fn *visit, struct err *err)
{
    static const char *const names[] = { "base", "pg_wal" };
    char path[LIMIT_PATH], links[LIMIT_PATH];
    struct stat st;
    if (stat(data, &st) != 0)
        return err_errno(err, errno, "cannot sync the file system of %s", data);
    enum err_code code = visit(data, err);
    for (size_t i = 0; code == ERR_OK && i < sizeof(names) / sizeof(names[0]); i++)
        if (!file_is_absent(path_join(path, data, names[i])))
            code = visit_if_elsewhere(path, st.st_dev, visit, err);
    auto_dir struct dir dir = { 0 };
    if (code == ERR_OK)
        code = dir_list_if_exists(path_join(links, data, "pg_tblspc"), &dir, err);
    for (const char *name; code == ERR_OK && (name = dir_next(&dir)) != NULL;)
        if (name[strspn(name, "0123456789")] == '\0')
            code = visit_if_elsewhere(path_join(path, links, name), st.st_dev, visit, err);
    return code;
}

static enum err_code require_reliable(const char *path, struct err *)
{
    return is_reliable_at(path) ? ERR_OK : ERR_REFUSED;
}

bool data_sync_is_reliable(const char *data)
{
    return visit_volumes(data, require_reliable, NULL) == ERR_OK;
}

bool data_sync_suits_postgres(const char *data)
{
    char path[LIMIT_PATH];
    struct stat top, base, wal;
    return stat(data, &top) == 0 &&
           (stat(path_join(path, data, "base"), &base) != 0 || base.st_dev == top.st_dev) &&
           (lstat(path_join(path, data, "pg_wal"), &wal) != 0 || wal.st_dev == top.st_dev) &&
           data_sync_is_reliable(data);
}

enum err_code data_sync(const char *data, struct err *err)
{
    return visit_volumes(data, dir_sync_filesystem, err);
}
