#include "sidecar/postgres/storage/spool.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clean.h"
#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"
#include "sidecar/postgres/slots/slot_files.h"
#include "sidecar/postgres/storage/retention.h"
#include "sidecar/postgres/storage/tree.h"

enum { SEGMENT_NAME_LEN = 24, TIMELINE_NAME_LEN = 8 };

const char *spool_name(const struct pg_paths *paths, char ret_name[LIMIT_PATH])
{
    auto_text struct text name = text_new(LIMIT_PATH - 1);
    for (const char *c = strrchr(paths->data, '/') + 1; *c != '\0'; c++) {
        bool plain = isalnum((unsigned char)*c) || strchr("._-", *c) != NULL;
        text_addf(&name, plain ? "%c" : "+%02x", (unsigned char)*c);
    }
    text_add(&name, ".unarchived");
    (void)text_copy(ret_name, LIMIT_PATH, text_str(&name));
    return ret_name;
}

void spool_shell_path(const struct pg_paths *paths, const char *name, struct text *script,
                      struct text *path)
{
    char spool[LIMIT_PATH];
    const char *directory = paths->fixed ? paths->state_dir : "..";
    /* %p is not quoted, so reach a directory with special characters through /proc/self/fd/9. */
    const char *c = directory;
    while (*c != '\0' && (isalnum((unsigned char)*c) || strchr("/._-", *c) != NULL))
        c++;
    text_addf(path, "%s/%s/%s", *c == '\0' ? directory : "/proc/self/fd/9",
              spool_name(paths, spool), name);
    if (*c == '\0')
        return;
    text_add(script, "exec 9<'");
    for (c = directory; *c != '\0'; c++)
        text_addf(script, *c == '\'' ? "'\\'%c" : "%c", *c);
    text_add(script, "'\n");
}

static void archive_expand_command(const char *command, const char *path, const char *name,
                                   struct text *to)
{
    for (const char *c = command; *c != '\0'; c++) {
        if (c[0] != '%' || c[1] == '\0' || strchr("pfr%", c[1]) == NULL) {
            text_add_bytes(to, c, 1);
            continue;
        }
        c++;
        text_add(to, *c == 'p'   ? path
                     : *c == 'f' ? name
                     : *c == 'r' ? "000000000000000000000000"
                                 : "%");
    }
}

void archive_shell_command(const char *command, const char *path, const char *name, struct text *to)
{
    /* Use a subshell, so that the command's signal traps do not affect the shell that PostgreSQL
     * waits for. pgBackRest's asynchronous mode would push only files that are marked .ready. */
    text_add(to, "(export PGBACKREST_ARCHIVE_ASYNC=n\n");
    archive_expand_command(command, path, name, to);
    text_add(to, "\n)");
}

const char *spool_path(char buffer[LIMIT_PATH], const struct pg_paths *paths)
{
    char name[LIMIT_PATH];
    return path_join(buffer, pg_paths_outside_data(paths), spool_name(paths, name));
}

static const char *archive_status_path(char buffer[LIMIT_PATH], const char *wal, const char *name,
                                       const char *suffix)
{
    char relative[WAL_NAME_MAX + 32];
    (void)snprintf(relative, sizeof(relative), "archive_status/%s%s", name, suffix);
    return path_join(buffer, wal, relative);
}

static enum err_code list_archive_status(const char *wal, struct dir *status, struct err *err)
{
    char path[LIMIT_PATH];
    return dir_list_if_exists(path_join(path, wal, "archive_status"), status, err);
}

/* Reads the next name with this suffix that PostgreSQL's archiver accepts; false at the end. */
static bool next_file(struct dir *dir, const char *suffix, char ret_name[WAL_NAME_MAX])
{
    for (const char *entry; (entry = dir_next(dir)) != NULL;) {
        size_t len = strlen(entry) - strnlen(entry, strlen(suffix));
        if (len < 16 || len > 40 || strcmp(entry + len, suffix) != 0 ||
            strspn(entry, "0123456789ABCDEF.history.backup.partial") < len)
            continue;
        (void)snprintf(ret_name, WAL_NAME_MAX, "%.*s", (int)len, entry);
        return true;
    }
    return false;
}

static void keep_lowest_name(char first[WAL_NAME_MAX], const char *name)
{
    if (first[0] == '\0' || strcmp(name, first) < 0)
        (void)text_copy(first, WAL_NAME_MAX, name);
}

static void update_oldest_segments(const struct spool_query *query, const char *name, bool ready,
                                   struct spool_scan *scan)
{
    struct wal_file file;
    if (query->segment_size == 0 || !wal_file_parse(name, query->segment_size, &file))
        return;
    if (file.tli == query->tli && file.segment < scan->oldest_of_timeline)
        scan->oldest_of_timeline = file.segment;
    if (ready && file.segment == WAL_HISTORY)
        scan->history_ready = true;
    else if (ready && file.segment < scan->oldest_ready_segment)
        scan->oldest_ready_segment = file.segment;
}

void spool_scan(const struct pg_paths *paths, const struct spool_query *query,
                struct spool_scan *ret_scan)
{
    char wal[LIMIT_PATH], path[LIMIT_PATH], name[WAL_NAME_MAX], first[WAL_NAME_MAX] = "";
    struct spool_scan scan = { .oldest_ready_segment = UINT64_MAX,
                               .oldest_of_timeline = UINT64_MAX };
    struct stat st;
    /* Scan pg_wal before the spool, so that a file that is being saved is seen at least once. */
    auto_dir struct dir status = { 0 };
    path_join(wal, paths->data, "pg_wal");
    scan.readable = dir_list(path_join(path, wal, "archive_status"), &status, NULL) == ERR_OK;
    for (; next_file(&status, ".ready", name); scan.ready++) {
        keep_lowest_name(scan.oldest_ready, name);
        update_oldest_segments(query, name, true, &scan);
    }
    if (scan.ready > 0 &&
        stat(archive_status_path(path, wal, scan.oldest_ready, ".ready"), &st) == 0)
        scan.oldest_ready_age_s = clock_wall().ms / 1000 - st.st_mtime;
    auto_dir struct dir spool = { 0 };
    scan.readable &= dir_list_if_exists(spool_path(path, paths), &spool, NULL) == ERR_OK;
    for (; next_file(&spool, "", name); scan.spooled++) {
        keep_lowest_name(strcmp(name, query->after) > 0 ? scan.next_spooled : first, name);
        update_oldest_segments(query, name, false, &scan);
    }
    if (scan.next_spooled[0] == '\0')
        memcpy(scan.next_spooled, first, sizeof(first));
    *ret_scan = scan;
}

void wal_newest_complete_segment(const struct pg_paths *paths, char ret_name[WAL_NAME_MAX])
{
    static const char *const suffixes[] = { ".ready", ".done" };
    char wal[LIMIT_PATH], name[WAL_NAME_MAX];
    ret_name[0] = '\0';
    auto_dir struct dir status = { 0 };
    if (list_archive_status(path_join(wal, paths->data, "pg_wal"), &status, NULL) != ERR_OK)
        return;
    for (size_t i = 0; i < 2; i++) {
        dir_rewind(&status);
        while (next_file(&status, suffixes[i], name))
            if (strlen(name) == SEGMENT_NAME_LEN && strcmp(name, ret_name) > 0)
                memcpy(ret_name, name, sizeof(name));
    }
}

bool wal_is_ready(const char *wal, const char *name)
{
    char path[LIMIT_PATH];
    return file_exists(archive_status_path(path, wal, name, ".ready"));
}

static enum err_code mark_done(const char *wal, const char *name, struct err *err)
{
    char ready[LIMIT_PATH], done[LIMIT_PATH];
    if (!wal_is_ready(wal, name))
        return ERR_OK;
    return dir_rename(archive_status_path(ready, wal, name, ".ready"),
                      archive_status_path(done, wal, name, ".done"), err);
}

enum err_code wal_mark_done(const char *wal, const char *name, struct err *err)
{
    char next[WAL_NAME_MAX];
    if (name != NULL)
        return mark_done(wal, name, err);
    auto_dir struct dir status = { 0 };
    enum err_code code = list_archive_status(wal, &status, err);
    while (code == ERR_OK && next_file(&status, ".ready", next))
        code = mark_done(wal, next, err);
    return code;
}

enum err_code wal_mark_ready(const char *wal, const char *name, struct err *err)
{
    char path[LIMIT_PATH];
    enum err_code code = file_remove(archive_status_path(path, wal, name, ".done"), err);
    return code == ERR_OK ? file_replace(archive_status_path(path, wal, name, ".ready"), "", 0,
                                         MODE_OF_PGDATA, err)
                          : code;
}

bool wal_is_marked(const char *wal, const char *name)
{
    char done[LIMIT_PATH];
    return wal_is_ready(wal, name) || file_exists(archive_status_path(done, wal, name, ".done"));
}

void wal_mark_unmarked_done(const char *wal, const char *name)
{
    char done[LIMIT_PATH];
    if (!wal_is_marked(wal, name))
        (void)file_replace_unsynced(archive_status_path(done, wal, name, ".done"), "", 0,
                                    MODE_OF_PGDATA, NULL);
}

void wal_mark_received_done(const char *wal, uint64_t segment_size, uint64_t end)
{
    struct wal_file file;
    auto_dir struct dir dir = { 0 };
    if (dir_list(wal, &dir, NULL) != ERR_OK)
        return; /* at worst, a segment is archived twice */
    for (const char *name; (name = dir_next(&dir)) != NULL;)
        if (wal_file_parse(name, segment_size, &file) && file.segment < end)
            wal_mark_unmarked_done(wal, name);
}

/* PostgreSQL renames .ready to .done, and removes a segment before its status, hence this order. */
static bool lacks_status(const char *wal, const char *name)
{
    char path[LIMIT_PATH];
    return !wal_is_marked(wal, name) && file_exists(path_join(path, wal, name));
}

void wal_newest_missed_segment(const struct pg_paths *paths, const char *newest,
                               char ret_name[WAL_NAME_MAX])
{
    char wal[LIMIT_PATH], name[WAL_NAME_MAX];
    auto_dir struct dir dir = { 0 };
    ret_name[0] = '\0';
    if (newest[0] != '\0' && dir_list(path_join(wal, paths->data, "pg_wal"), &dir, NULL) != ERR_OK)
        (void)text_copy(ret_name, WAL_NAME_MAX, newest);
    while (next_file(&dir, "", name))
        if (strlen(name) == SEGMENT_NAME_LEN && strncmp(name, newest, TIMELINE_NAME_LEN) == 0 &&
            strcmp(name, newest) < 0 && strcmp(name, ret_name) > 0 && lacks_status(wal, name))
            memcpy(ret_name, name, sizeof(name));
}

enum err_code wal_mark_missed_ready(const char *wal, uint64_t segment_size,
                                    struct wal_range complete, struct err *err)
{
    struct wal_file file;
    auto_dir struct dir dir = { 0 };
    if (complete.from >= complete.to)
        return ERR_OK;
    enum err_code code = dir_list(wal, &dir, err);
    for (const char *name; code == ERR_OK && (name = dir_next(&dir)) != NULL;)
        if (wal_file_parse(name, segment_size, &file) && file.tli == complete.tli &&
            file.segment >= complete.from && file.segment < complete.to && lacks_status(wal, name))
            code = wal_mark_ready(wal, name, err);
    return code;
}

/* A segment that a slot retains stays, unless the copies up to `redo` need half of the free space. */
static bool stays_for_slot(const char *path, const char *redo, lsn_t retained, struct volume volume)
{
    struct stat st;
    struct wal_file file, end;
    const char *name = strrchr(path, '/') + 1;
    uint64_t size = stat(path, &st) == 0 ? (uint64_t)st.st_size : 0;
    if (size == 0 || !wal_file_parse(name, size, &file) || !wal_file_parse(redo, size, &end) ||
        file.segment < retained / size)
        return false;
    if (volume.free >= space_required(volume, size) &&
        end.segment <= file.segment + volume.free / 2 / size)
        return true;
    log_warn(
        "archive: moving %s out of pg_wal for lack of space, although a replication slot may need it; if so, copy it back from the archive",
        name);
    return false;
}

/* Copies a WAL file to the spool and marks it .done. Moves only a segment before `redo`, and only
 * if space is short: pg_rewind may read it. A hard link would be overwritten by recycling. */
static enum err_code save_to_spool(const struct pg_paths *paths, const char *wal, const char *name,
                                   const char *redo, lsn_t retained, struct err *err)
{
    char spool[LIMIT_PATH], from[LIMIT_PATH], to[LIMIT_PATH];
    if (file_is_absent(path_join(from, wal, name)))
        return mark_done(wal, name, err);
    enum err_code code = dir_make(spool_path(spool, paths), 0700, err);
    if (code != ERR_OK)
        return code;
    path_join(to, spool, name);
    struct volume volume = volume_measure(spool);
    bool move = strlen(name) == SEGMENT_NAME_LEN && strcmp(name, redo) < 0 &&
                volume.free < volume.size / 2 && !stays_for_slot(from, redo, retained, volume);
    if (!move || dir_rename(from, to, NULL) != ERR_OK)
        code = volume.free >= space_required(volume, tree_size(from))
                   ? file_copy(from, to, err)
                   : err_set(
                         err, ERR_LIMIT,
                         "no space in %s for the unarchived WAL file %s; repair archive_command or "
                         "enlarge the volume",
                         spool, name);
    return code == ERR_OK ? mark_done(wal, name, err) : code;
}

enum err_code spool_save(const struct pg_paths *paths, const char *wal, const char *name,
                         const char *redo, bool keeps_slots, struct err *err)
{
    char next[WAL_NAME_MAX];
    lsn_t retained = keeps_slots ? slot_files_oldest_lsn(paths->data, ARCHIVE_SLOT) : UINT64_MAX;
    /* The name may come from a scan during pg_rewind, which copies the source's .ready files. */
    if (name != NULL)
        return wal_is_ready(wal, name) ? save_to_spool(paths, wal, name, redo, retained, err)
                                       : ERR_OK;
    auto_dir struct dir status = { 0 };
    enum err_code code = list_archive_status(wal, &status, err);
    if (code != ERR_OK)
        return err_wrap(err, "cannot look for unarchived WAL");
    while (code == ERR_OK && next_file(&status, ".ready", next))
        code = save_to_spool(paths, wal, next, redo, retained, err);
    return code;
}

enum err_code spool_remove(const struct pg_paths *paths, const char *name, struct err *err)
{
    char spool[LIMIT_PATH], path[LIMIT_PATH];
    enum err_code code = file_remove(path_join(path, spool_path(spool, paths), name), err);
    (void)rmdir(spool); /* succeeds after the last file */
    return code;
}
