#include "sidecar/postgres/storage/wal_files.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clean.h"
#include "base/file.h"
#include "base/text.h"
#include "cluster/timeline.h"
#include "sidecar/postgres/storage/tree.h"

/* Returns the page address in the first page of a complete segment, and the LSN that the segment's
 * name indicates. */
static bool read_start_lsn(const char *directory, const char *name, uint64_t segment_size,
                           lsn_t *ret_found, lsn_t *ret_named)
{
    struct {
        uint16_t magic;
        uint16_t info;
        uint32_t timeline;
        lsn_t position;
    } page;
    char path[LIMIT_PATH];
    struct wal_file file;
    struct stat st;
    if (!wal_file_parse(name, segment_size, &file) || file.segment == WAL_HISTORY)
        return false;
    auto_close int fd = open(path_join(path, directory, name), O_RDONLY | O_CLOEXEC);
    if (fd < 0 || fstat(fd, &st) != 0 || (uint64_t)st.st_size != segment_size ||
        read(fd, &page, sizeof(page)) != (ssize_t)sizeof(page))
        return false;
    *ret_found = page.position;
    *ret_named = file.segment * segment_size;
    return true;
}

bool wal_segment_matches_name(const char *directory, const char *name, uint64_t segment_size)
{
    lsn_t found, named;
    return read_start_lsn(directory, name, segment_size, &found, &named) && found == named;
}

bool wal_segment_is_unused(const char *directory, const char *name, uint64_t segment_size)
{
    lsn_t found, named;
    return read_start_lsn(directory, name, segment_size, &found, &named) && found != named;
}

void wal_remove_zeroed_segments(const char *directory, uint64_t segment_size, lsn_t after)
{
    char path[LIMIT_PATH];
    lsn_t found, named;
    auto_dir struct dir dir = { 0 };
    if (dir_list(directory, &dir, NULL) != ERR_OK)
        return; /* pg_waldump then fails too */
    for (const char *name; (name = dir_next(&dir)) != NULL;)
        if (read_start_lsn(directory, name, segment_size, &found, &named) && found == LSN_NONE &&
            named > after)
            (void)unlink(path_join(path, directory, name));
}

enum err_code wal_zero_from(const char *path, uint64_t offset, uint64_t size, struct err *err)
{
    static const char zeros[8192];
    auto_close int fd = open(path, O_WRONLY | O_CLOEXEC);
    bool written = fd >= 0;
    while (written && offset < size) {
        size_t length = sizeof(zeros) - offset % sizeof(zeros);
        written = pwrite(fd, zeros, length, (off_t)offset) == (ssize_t)length;
        offset += length;
    }
    if (!written || fsync(fd) != 0)
        return err_set(err, ERR_SYSTEM, "could not write %s: %s", path, strerror(errno));
    return ERR_OK;
}

enum err_code wal_trim(const struct pg_paths *paths, uint32_t tli, uint64_t segment_size, lsn_t end,
                       struct err *err)
{
    char wal[LIMIT_PATH], path[LIMIT_PATH], last[WAL_NAME_MAX];
    const struct wal_file first = { tli, end / segment_size };
    struct wal_file file;
    auto_dir struct dir dir = { 0 };
    enum err_code code = dir_list(path_join(wal, paths->data, "pg_wal"), &dir, err);
    for (const char *name; code == ERR_OK && (name = dir_next(&dir)) != NULL;)
        if (wal_file_parse(name, segment_size, &file) && file.tli == tli &&
            file.segment > first.segment)
            code = file_remove(path_join(path, wal, name), err);
    if (code != ERR_OK)
        return code;
    /* Erase the first record past `end` last, so that an interrupted call is noticed and redone. */
    path_join(path, wal, wal_file_name(first, segment_size, last));
    if (end % segment_size == 0)
        return file_remove(path, err);
    return wal_zero_from(path, end % segment_size, segment_size, err);
}

enum err_code wal_read_backup_start_lsn(const struct pg_paths *paths, lsn_t *ret_start,
                                        struct err *err)
{
    char path[LIMIT_PATH], position[LSN_TEXT_MAX];
    auto_text struct text label = text_new(LIMIT_FILE);
    enum err_code code = file_read(path_join(path, paths->data, "backup_label"), &label, err);
    if (code != ERR_OK)
        return code;
    if (sscanf(text_str(&label), "START WAL LOCATION: %19s", position) != 1 ||
        !lsn_parse(position, ret_start))
        return err_set(err, ERR_PROTOCOL, "%s has no START WAL LOCATION", path);
    return ERR_OK;
}

/* ---- reserved timelines ---- */

enum { RESERVED_MAX = 1024 };

static const char reserved[] = TIMELINE_RESERVED;

const char *wal_history_path(char path[LIMIT_PATH], const char *data, uint32_t tli)
{
    char name[WAL_NAME_MAX];
    (void)snprintf(name, sizeof(name), "pg_wal/%08X.history", tli);
    return path_join(path, data, name);
}

enum err_code timelines_reserve(const char *data, uint32_t own, uint32_t foreign, struct err *err)
{
    char path[LIMIT_PATH];
    enum err_code code = ERR_OK;
    /* If `foreign` is far ahead, the new timeline ID cannot collide with it. */
    if (foreign <= own || foreign - own > RESERVED_MAX)
        return ERR_OK;
    for (uint32_t tli = foreign; tli > own && code == ERR_OK; tli--)
        if (!file_exists(wal_history_path(path, data, tli)))
            code = file_replace(path, reserved, strlen(reserved), MODE_OF_PGDATA, err);
    return code;
}

enum err_code timelines_newest(const char *data, uint32_t *ret_tli, struct err *err)
{
    char path[LIMIT_PATH];
    struct wal_file file;
    uint32_t newest = 0;
    auto_dir struct dir dir = { 0 };
    enum err_code code = dir_list_if_exists(path_join(path, data, "pg_wal"), &dir, err);
    if (code != ERR_OK)
        return code;
    for (const char *name; (name = dir_next(&dir)) != NULL;)
        if (strstr(name, ".history") != NULL && wal_file_parse(name, 1, &file) && file.tli > newest)
            newest = file.tli;
    *ret_tli = newest;
    return ERR_OK;
}

enum err_code timelines_remove_from(const char *data, uint32_t first, struct err *err)
{
    char path[LIMIT_PATH];
    uint32_t tli = 0;
    enum err_code code = timelines_newest(data, &tli, err);
    while (code == ERR_OK && tli >= first && tli > 1) {
        code = file_remove(wal_history_path(path, data, tli), err);
        if (code == ERR_OK)
            code = timelines_newest(data, &tli, err);
    }
    return code;
}

static bool is_reservation_file(const char *path)
{
    auto_text struct text text = text_new(2 * sizeof(reserved));
    return file_read(path, &text, NULL) == ERR_OK && strcmp(text_str(&text), reserved) == 0;
}

enum err_code timelines_release_unused(const char *data, struct err *err)
{
    char path[LIMIT_PATH];
    uint32_t tli = 0;
    enum err_code code = timelines_newest(data, &tli, err);
    for (; code == ERR_OK && tli > 1 && is_reservation_file(wal_history_path(path, data, tli));
         tli--)
        code = file_remove(path, err);
    return code;
}
