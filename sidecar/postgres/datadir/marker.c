#include "sidecar/postgres/datadir/marker.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/clean.h"
#include "base/file.h"
#include "base/log.h"
#include "cluster/restored.h"
#include "sidecar/postgres/storage/tree.h"

/* The marker file's first line. Each further line is "<directory>/<prefix of the names to
 * remove>". */
static const char partial[] = "partial\n", bootstrapped[] = "bootstrapped\n";

const char *marker_path(char buffer[LIMIT_PATH], const struct pg_paths *paths)
{
    return path_join(buffer, paths->state_dir, MARKER_FILE);
}

static int64_t nanoseconds(struct statx_timestamp at)
{
    return at.tv_sec * 1000000000 + at.tv_nsec;
}

/* Returns the file's STATX_BTIME or STATX_MTIME in nanoseconds, or 0 if it is not known. */
static int64_t file_time_ns(const char *path, unsigned kind)
{
    struct statx info;
    if (statx(AT_FDCWD, path, AT_SYMLINK_NOFOLLOW, kind, &info) != 0 || (info.stx_mask & kind) == 0)
        return 0;
    return nanoseconds(kind == STATX_BTIME ? info.stx_btime : info.stx_mtime);
}

/* True if a postmaster has started here since the marker was written, or other data was moved in.
 * Each start writes postmaster.opts; marker_write removes it. A copy (new file, old mtime) is
 * ignored. */
static bool is_marker_outdated(const struct pg_paths *paths, int64_t marked_at)
{
    char path[LIMIT_PATH];
    int64_t created_at = file_time_ns(path_join(path, paths->data, "postmaster.opts"), STATX_BTIME);
    return file_time_ns(path, STATX_MTIME) > marked_at ||
           (created_at != 0 && created_at < marked_at);
}

enum marker marker_read(const struct pg_paths *paths)
{
    char path[LIMIT_PATH];
    auto_text struct text text = text_new(LIMIT_FILE);
    enum err_code code = file_read(marker_path(path, paths), &text, NULL);
    if (code == ERR_NOT_FOUND)
        return MARKER_NONE;
    int64_t marked_at = file_time_ns(path, STATX_MTIME);
    if (code != ERR_OK || marked_at == 0)
        return MARKER_UNREADABLE;
    /* File times miss a kept directory that was copied back, or that a file system does not date. */
    if (is_marker_outdated(paths, marked_at) || file_exists_in(paths->data, ABANDONED_FILE))
        return MARKER_OUTDATED;
    return text_starts_with(text_str(&text), bootstrapped) ? MARKER_BOOTSTRAPPED : MARKER_PARTIAL;
}

static void add_link_target(struct text *lines, const char *link, const char *prefix)
{
    auto_free char *target = path_is_link(link) ? realpath(link, NULL) : NULL;
    if (target != NULL && target[1] != '\0' && strchr(target, '\n') == NULL)
        text_addf(lines, "%s/%s\n", target, prefix);
}

/* Appends the targets of the pg_wal and tablespace links. Another major version may share a
 * tablespace, so each gets this version's prefix. */
static enum err_code add_linked_directories(struct text *lines, const char *data, struct err *err)
{
    char path[LIMIT_PATH], link[LIMIT_PATH], prefix[32];
    auto_text struct text version = text_new(16);
    add_link_target(lines, path_join(link, data, "pg_wal"), "");
    if (file_read(path_join(path, data, "PG_VERSION"), &version, NULL) != ERR_OK)
        return ERR_OK;
    (void)snprintf(prefix, sizeof(prefix), "PG_%ld_", strtol(text_str(&version), NULL, 10));
    auto_dir struct dir dir = { 0 };
    enum err_code code = dir_list_if_exists(path_join(path, data, "pg_tblspc"), &dir, err);
    for (const char *name; (name = dir_next(&dir)) != NULL;)
        add_link_target(lines, path_join(link, path, name), prefix);
    return code;
}

/* Reports that the list of directories overflowed. A truncated path would name another
 * directory. */
static enum err_code fail_too_many_links(struct err *err)
{
    return err_set(err, ERR_LIMIT, "the locations of the tablespaces take more than %d kB",
                   LIMIT_FILE >> 10);
}

static void add_directories_from_marker(struct text *lines, const char *path)
{
    auto_text struct text text = text_new(LIMIT_FILE);
    (void)file_read(path, &text, NULL);
    const char *end = strchr(text_str(&text), '\n');
    if (end != NULL)
        text_add(lines, end + 1);
}

enum err_code marker_write(const struct pg_paths *paths, enum marker marker, const char *owner,
                           struct err *err)
{
    char path[LIMIT_PATH], opts[LIMIT_PATH];
    auto_text struct text text = text_new(LIMIT_FILE);
    auto_text struct text links = text_new(LIMIT_FILE);
    text_add(&text, marker == MARKER_BOOTSTRAPPED ? bootstrapped : partial);
    add_directories_from_marker(&text, marker_path(path, paths));
    enum err_code code = owner != NULL ? add_linked_directories(&links, owner, err) : ERR_OK;
    if (code != ERR_OK)
        return code;
    if (strstr(text_str(&text), text_str(&links)) == NULL)
        text_add(&text, text_str(&links));
    if (text.overflow || links.overflow)
        return fail_too_many_links(err);
    code = dir_make_all(paths->state_dir, 0700, err);
    if (code == ERR_OK)
        code = file_remove(path_join(opts, paths->data, "postmaster.opts"), err);
    return code == ERR_OK ? file_replace(path, text_str(&text), text.len, 0600, err) : code;
}

enum err_code marker_remove(const struct pg_paths *paths, struct err *err)
{
    char path[LIMIT_PATH];
    return file_remove(marker_path(path, paths), err);
}

/* Removes the entries that start with `prefix` and were created at or after `since` (0: any
 * time). */
static enum err_code remove_matching_entries(const char *directory, const char *prefix,
                                             int64_t since, struct err *err)
{
    char path[LIMIT_PATH];
    bool kept = false;
    auto_dir struct dir dir = { 0 };
    enum err_code code = dir_list_if_exists(directory, &dir, err);
    for (const char *name; code == ERR_OK && (name = dir_next(&dir)) != NULL;) {
        if (!text_starts_with(name, prefix) || strcmp(name, LOST_AND_FOUND) == 0)
            continue;
        if (file_time_ns(path_join(path, directory, name), STATX_BTIME) >= since)
            code = dir_remove(path, err);
        else
            kept = true;
    }
    if (kept)
        log_warn("kept older files in %s, which may belong to a backup or another server; if "
                 "they are left from a failed copy, remove them manually",
                 directory);
    return code;
}

static enum err_code clear_listed_directories(const struct text *lines, int64_t since,
                                              struct err *err)
{
    char directory[LIMIT_PATH];
    enum err_code code = ERR_OK;
    for (const char *line = text_str(lines); *line != '\0' && code == ERR_OK;) {
        size_t len = strcspn(line, "\n");
        (void)snprintf(directory, sizeof(directory), "%.*s", (int)len, line);
        char *slash = strrchr(directory, '/');
        if (slash != NULL && slash != directory && len < sizeof(directory)) {
            *slash = '\0';
            code = remove_matching_entries(directory, slash + 1, since, err);
        }
        line += len + (line[len] == '\n');
    }
    return code;
}

enum err_code marker_clear_linked_directories(const struct pg_paths *paths, struct err *err)
{
    char path[LIMIT_PATH];
    auto_text struct text recorded = text_new(LIMIT_FILE);
    auto_text struct text linked = text_new(LIMIT_FILE);
    add_directories_from_marker(&recorded, marker_path(path, paths));
    enum err_code code = add_linked_directories(&linked, paths->data, err);
    if (code != ERR_OK)
        return code;
    if (linked.overflow)
        return fail_too_many_links(err);
    int64_t written = file_time_ns(path, STATX_MTIME);
    code = clear_listed_directories(&recorded, 0, err);
    return code == ERR_OK && written != 0 ? clear_listed_directories(&linked, written + 1, err)
                                          : code;
}
