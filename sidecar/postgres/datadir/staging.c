#include "sidecar/postgres/datadir/staging.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clean.h"
#include "base/file.h"
#include "base/log.h"
#include "base/text.h"
#include "sidecar/postgres/storage/tree.h"

enum { PRIVATE_FILE = 0600, PRIVATE_DIR = 0700 };

static const char marker_text[] = "This directory was made by pgvigil and is deleted by it.\n";

/* Succeeds if the staging directory has pgvigil's marker file, or is empty or missing. */
static enum err_code check_created_by_pgvigil(const struct pg_paths *paths, struct err *err)
{
    bool empty = true;
    if (file_exists(paths->staging_marker))
        return ERR_OK;
    enum err_code code = dir_is_empty(paths->staging, &empty, err);
    if (code == ERR_OK && !empty)
        return err_set(err, ERR_REFUSED, "%s was not created by pgvigil; move it elsewhere",
                       paths->staging);
    return code;
}

/* ---- linked WAL directories and tablespaces ---- */

static enum err_code remove_entries(const char *directory, const char *prefix, struct err *err)
{
    char path[LIMIT_PATH];
    auto_dir struct dir dir = { 0 };
    enum err_code code = dir_list_if_exists(directory, &dir, err);
    for (const char *name; code == ERR_OK && (name = dir_next(&dir)) != NULL;)
        if (strcmp(name, LOST_AND_FOUND) != 0 && text_starts_with(name, prefix))
            code = dir_remove(path_join(path, directory, name), err);
    return code;
}

/* Removes this version's PG_<major>_* from each tablespace, which another version may share. */
static enum err_code remove_tablespaces(const char *data, struct err *err)
{
    char path[LIMIT_PATH], links[LIMIT_PATH], prefix[32];
    auto_text struct text version = text_new(16);
    if (file_read(path_join(path, data, "PG_VERSION"), &version, NULL) != ERR_OK)
        return ERR_OK;
    (void)snprintf(prefix, sizeof(prefix), "PG_%.*s_", (int)strcspn(text_str(&version), "\n"),
                   text_str(&version));
    auto_dir struct dir dir = { 0 };
    enum err_code code = dir_list_if_exists(path_join(links, data, "pg_tblspc"), &dir, err);
    for (const char *name; code == ERR_OK && (name = dir_next(&dir)) != NULL;)
        if (name[0] != '.')
            code = remove_entries(path_join(path, links, name), prefix, err);
    return code;
}

static enum err_code remove_linked_wal(const char *data, struct err *err)
{
    char wal[LIMIT_PATH];
    return path_is_link(path_join(wal, data, "pg_wal")) ? remove_entries(wal, "", err) : ERR_OK;
}

/* Removes a data directory and empties its linked WAL directory and tablespaces, because initdb and
 * pg_basebackup require them to be empty. */
static enum err_code remove_with_link_targets(const char *data, struct err *err)
{
    enum err_code code = remove_tablespaces(data, err);
    if (code == ERR_OK)
        code = remove_linked_wal(data, err);
    return code == ERR_OK ? dir_remove(data, err) : code;
}

static void warn_about_kept_link(const char *directory, const char *name)
{
    char link[LIMIT_PATH];
    char target[LIMIT_PATH];
    bool empty = true;
    ssize_t len = readlink(path_join(link, directory, name), target, sizeof(target));
    if (len > 0 && dir_is_empty(link, &empty, NULL) == ERR_OK && !empty)
        log_warn("%s pointed to %.*s, which was kept because it may belong to a backup or "
                 "another server; remove the files of the failed copy from it manually",
                 link, (int)len, target);
}

/* Removes a data directory but not its links' targets, which may be a backup's own tablespaces. */
static enum err_code remove_keeping_link_targets(const char *data, struct err *err)
{
    char links[LIMIT_PATH];
    auto_dir struct dir dir = { 0 };
    enum err_code code = dir_list_if_exists(path_join(links, data, "pg_tblspc"), &dir, err);
    warn_about_kept_link(data, "pg_wal");
    for (const char *name; (name = dir_next(&dir)) != NULL;)
        warn_about_kept_link(links, name);
    return code == ERR_OK ? dir_remove(data, err) : code;
}

/* Returns the path of the file "own", which exists while initdb or pg_basebackup fills
 * <data>.new/data. It lists the tablespaces, which pg_basebackup fills before it links to them. */
static const char *tablespace_list_path(char *buffer, const struct pg_paths *paths)
{
    return path_join(buffer, paths->staging, "own");
}

/* Splits a line such as "/space/PG_17_" into the directory "/space" and the name prefix "PG_17_",
 * which it returns. Returns NULL for an invalid line. */
static const char *split_tablespace_line(const char *line, size_t len,
                                         char ret_directory[LIMIT_PATH])
{
    (void)snprintf(ret_directory, LIMIT_PATH, "%.*s", (int)len, line);
    char *slash = strrchr(ret_directory, '/');
    if (slash == NULL || slash == ret_directory || !text_starts_with(slash, "/PG_") ||
        len >= LIMIT_PATH)
        return NULL;
    *slash = '\0';
    return slash + 1;
}

static enum err_code remove_listed_tablespaces(const char *own, struct err *err)
{
    char directory[LIMIT_PATH];
    auto_text struct text folders = text_new(LIMIT_FILE);
    enum err_code code = file_read(own, &folders, err);
    for (const char *line = text_str(&folders); *line != '\0' && code == ERR_OK;) {
        size_t len = strcspn(line, "\n");
        const char *prefix = split_tablespace_line(line, len, directory);
        if (prefix != NULL)
            code = remove_entries(directory, prefix, err);
        line += len + (line[len] == '\n');
    }
    return code;
}

static enum err_code remove_staged_data(const struct pg_paths *paths, struct err *err)
{
    char own[LIMIT_PATH];
    if (!file_exists(tablespace_list_path(own, paths)))
        return remove_keeping_link_targets(paths->staging_data, err);
    enum err_code code = remove_listed_tablespaces(own, err);
    if (code == ERR_OK)
        code = remove_linked_wal(paths->staging_data, err);
    if (code == ERR_OK)
        code = remove_keeping_link_targets(paths->staging_data, err);
    return code == ERR_OK ? file_remove(own, err) : code;
}

enum err_code staging_record_tablespaces(const struct pg_paths *paths, const char *folders,
                                         struct err *err)
{
    char path[LIMIT_PATH];
    auto_text struct text empty_ones = text_new(LIMIT_FILE);
    for (const char *line = folders; *line != '\0';) {
        bool empty = false;
        size_t len = strcspn(line, "\n");
        if (split_tablespace_line(line, len, path) != NULL &&
            dir_is_empty(path, &empty, NULL) == ERR_OK && empty)
            text_addf(&empty_ones, "%.*s\n", (int)len, line);
        line += len + (line[len] == '\n');
    }
    return file_replace(tablespace_list_path(path, paths), text_str(&empty_ones), empty_ones.len,
                        PRIVATE_FILE, err);
}

enum err_code staging_begin_attempt(const struct pg_paths *paths, bool own, struct err *err)
{
    char path[LIMIT_PATH];
    enum err_code code = remove_staged_data(paths, err);
    return code == ERR_OK && own
               ? file_replace(tablespace_list_path(path, paths), "", 0, PRIVATE_FILE, err)
               : code;
}

enum err_code staging_remove(const struct pg_paths *paths, struct err *err)
{
    char removed[LIMIT_PATH];
    enum err_code code = check_created_by_pgvigil(paths, err);
    if (code == ERR_OK)
        code = file_remove(paths->staging_done, err);
    if (code == ERR_OK)
        code = remove_staged_data(paths, err);
    if (code == ERR_OK)
        code = remove_with_link_targets(path_join(removed, paths->staging, "removed"), err);
    /* The marker file is removed last. */
    return code == ERR_OK ? dir_remove(paths->staging, err) : code;
}

enum err_code staging_prepare(const struct pg_paths *paths, struct err *err)
{
    enum err_code code = staging_remove(paths, err);
    if (code == ERR_OK)
        code = dir_make_all(paths->parent, 0750, err); /* PGDATA may allow group access */
    if (code == ERR_OK)
        code = dir_make_all(paths->staging, PRIVATE_DIR, err);
    return code == ERR_OK ? file_replace(paths->staging_marker, marker_text, strlen(marker_text),
                                         PRIVATE_FILE, err)
                          : code;
}

enum err_code staging_keep_linked_dirs(const struct pg_paths *paths, struct err *err)
{
    char own[LIMIT_PATH];
    return file_remove(tablespace_list_path(own, paths), err);
}

enum err_code staging_mark_complete(const struct pg_paths *paths, const char *kind, struct err *err)
{
    enum err_code code = dir_fsync(paths->staging_data, err);
    return code == ERR_OK ? file_replace(paths->staging_done, kind, strlen(kind), PRIVATE_FILE, err)
                          : code;
}

bool staging_is_complete(const struct pg_paths *paths, const char *kind)
{
    auto_text struct text content = text_new(64);
    return file_exists(paths->staging_marker) &&
           file_exists_in(paths->staging_data, "PG_VERSION") &&
           file_read(paths->staging_done, &content, NULL) == ERR_OK &&
           strcmp(text_str(&content), kind) == 0;
}

enum err_code staging_install(const struct pg_paths *paths, struct err *err)
{
    bool empty = true;
    enum err_code code = dir_is_empty(paths->data, &empty, err);
    if (code != ERR_OK)
        return code;
    if (!empty && file_exists(paths->staging_data))
        return err_set(err, ERR_REFUSED, "%s is not empty", paths->data);
    if (empty && !staging_is_complete(paths, "initdb") && !staging_is_complete(paths, "clone"))
        return err_set(err, ERR_NOT_FOUND, "there is no complete data directory in %s",
                       paths->staging);
    if (empty) {
        if (rmdir(paths->data) != 0 && errno != ENOENT)
            return err_errno(err, errno, "cannot replace %s", paths->data);
        code = staging_keep_linked_dirs(paths, err);
        if (code == ERR_OK)
            code = dir_rename(paths->staging_data, paths->data, err);
    }
    return code == ERR_OK ? staging_remove(paths, err) : code;
}

enum err_code staging_remove_data_dir(const struct pg_paths *paths, struct err *err)
{
    char removed[LIMIT_PATH];
    if (!file_exists(paths->data))
        return staging_remove(paths, err);
    enum err_code code = staging_prepare(paths, err);
    if (code == ERR_OK)
        code = dir_rename(paths->data, path_join(removed, paths->staging, "removed"), err);
    if (code == ERR_OK)
        code = file_remove(paths->rewinding, err);
    return code == ERR_OK ? staging_remove(paths, err) : code;
}
