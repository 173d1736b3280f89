#include "sidecar/postgres/storage/spgist_hints.h"

#include <errno.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clean.h"
#include "base/dir.h"
#include "base/file.h"
#include "sidecar/postgres/storage/tree.h"

constexpr uint32_t SPGIST_MAGIC = 0xBA0BABEE;
constexpr uint32_t NO_BLOCK = UINT32_MAX;

enum { HINTS = 8, PAGE_SIZE_MASK = 0xFF00, FULL_SEGMENT = 1 << 30 };

/* PageHeaderData and SpGistMetaPageData. As another page's first line pointer, the magic number
 * would reach past the largest page size. */
struct metapage {
    uint16_t header[9], size_and_version;
    uint32_t prune_xid, magic;
    struct {
        uint32_t block, free_space;
    } hints[HINTS];
};

static uint64_t size_of_later_segments(const char *database, const char *name)
{
    char path[LIMIT_PATH], segment[LIMIT_PATH];
    struct stat st;
    uint64_t size = 0;
    for (unsigned number = 1;; number++) {
        (void)snprintf(segment, sizeof(segment), "%s.%u", name, number);
        if (stat(path_join(path, database, segment), &st) != 0)
            return size;
        size += (uint64_t)st.st_size;
    }
}

/* Recovery resets such a relation. */
static bool is_unlogged(const char *database, const char *name)
{
    char init[LIMIT_PATH];
    (void)snprintf(init, sizeof(init), "%s_init", name);
    return file_exists_in(database, init);
}

static bool has_hint_past(const struct metapage *page, uint64_t size)
{
    uint64_t page_size = page->size_and_version & PAGE_SIZE_MASK;
    for (size_t i = 0; i < HINTS; i++)
        if (page->hints[i].block != NO_BLOCK && page->hints[i].block * page_size >= size)
            return true;
    return false;
}

static enum err_code check_relation(const char *database, const char *name, time_t since,
                                    bool *dangling, struct err *err)
{
    char path[LIMIT_PATH];
    struct metapage page = { .magic = 0 };
    struct stat st;
    if (stat(path_join(path, database, name), &st) != 0)
        return err_errno(err, errno, "could not stat %s", path);
    /* A full segment's time does not show a change in a later one. */
    if (!S_ISREG(st.st_mode) || (st.st_mtime < since && st.st_size < FULL_SEGMENT))
        return ERR_OK;
    auto_close int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0 || read(fd, &page, sizeof(page)) < 0)
        return err_errno(err, errno, "could not read %s", path);
    if (page.magic == SPGIST_MAGIC && !is_unlogged(database, name))
        *dangling |=
            has_hint_past(&page, (uint64_t)st.st_size + size_of_later_segments(database, name));
    return ERR_OK;
}

enum err_code spgist_find_dangling_hint(const char *database, time_t since, bool *dangling,
                                        struct err *err)
{
    auto_dir struct dir dir = { 0 };
    enum err_code code = dir_list(database, &dir, err);
    for (const char *name; code == ERR_OK && (name = dir_next(&dir)) != NULL;)
        if (name[strspn(name, "0123456789")] == '\0')
            code = check_relation(database, name, since, dangling, err);
    return code;
}
