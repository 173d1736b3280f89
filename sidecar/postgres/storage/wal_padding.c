#include "sidecar/postgres/storage/wal_padding.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clean.h"
#include "base/file.h"
#include "sidecar/postgres/storage/spool.h"
#include "sidecar/postgres/storage/tree.h"
#include "sidecar/postgres/storage/wal_files.h"

enum { PAGE_BYTES = 8192, PAGE_ADDRESS_AT = 8 }; /* XLOG_BLCKSZ, and the offset of xlp_pageaddr */

/* Returns the offset after the last page of the segment's own WAL if anything but zeros follows it;
 * else 0. */
static uint64_t find_old_pages(int fd, lsn_t start, uint64_t size)
{
    static const char zeros[PAGE_BYTES];
    char page[PAGE_BYTES];
    bool old = false;
    for (uint64_t end = size; end > 0; end -= PAGE_BYTES) {
        lsn_t address = start + end - PAGE_BYTES;
        if (pread(fd, page, PAGE_BYTES, (off_t)(end - PAGE_BYTES)) != PAGE_BYTES)
            return 0;
        if (memcmp(page + PAGE_ADDRESS_AT, &address, sizeof(address)) == 0)
            return old ? end : 0;
        old |= memcmp(page, zeros, PAGE_BYTES) != 0;
    }
    return 0;
}

/* Works on a copy, because PostgreSQL may recycle the file for new WAL at any moment. It removes a
 * leftover file named xlogtemp.* after a crash. */
enum err_code wal_clear_padding(const char *wal, const char *name, uint64_t segment_size,
                                struct err *err)
{
    char path[LIMIT_PATH], copy[LIMIT_PATH], temporary[WAL_NAME_MAX];
    struct wal_file file;
    struct stat st;
    if (!wal_segment_matches_name(wal, name, segment_size) ||
        !wal_file_parse(name, segment_size, &file))
        return ERR_OK;
    auto_close int fd = open(path_join(path, wal, name), O_RDONLY | O_CLOEXEC);
    uint64_t end = fd >= 0 ? find_old_pages(fd, file.segment * segment_size, segment_size) : 0;
    if (end == 0)
        return ERR_OK;
    (void)snprintf(temporary, sizeof(temporary), "xlogtemp.pgvigil%d", (int)gettid());
    enum err_code code = file_copy(path, path_join(copy, wal, temporary), err);
    if (code == ERR_OK)
        code = wal_zero_from(copy, end, segment_size, err);
    if (code == ERR_OK && stat(path, &st) == 0)
        code = chmod(copy, st.st_mode & ACCESSPERMS) == 0 && rename(copy, path) == 0
                   ? ERR_OK
                   : err_errno(err, errno, "could not replace %s", path);
    (void)unlink(copy);
    return code;
}

enum err_code wal_clear_received_padding(const char *wal, uint64_t segment_size, uint64_t end,
                                         struct err *err)
{
    struct wal_file file;
    auto_dir struct dir dir = { 0 };
    enum err_code code = dir_list_if_exists(wal, &dir, err);
    for (const char *name; code == ERR_OK && (name = dir_next(&dir)) != NULL;)
        if (wal_file_parse(name, segment_size, &file) && file.segment < end &&
            !wal_is_marked(wal, name))
            code = wal_clear_padding(wal, name, segment_size, err);
    return code;
}
