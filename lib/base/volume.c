#include "base/volume.h"

#include <sys/statvfs.h>

struct volume volume_measure(const char *path)
{
    struct statvfs fs;
    if (statvfs(path, &fs) != 0)
        return (struct volume){ .size = 0 };
    uint64_t used = (uint64_t)(fs.f_blocks - fs.f_bfree) * fs.f_frsize;
    uint64_t available = (uint64_t)fs.f_bavail * fs.f_frsize;
    return (struct volume){ .size = used + available,
                            .free = available,
                            .inodes = fs.f_files,
                            .free_inodes = fs.f_favail };
}
