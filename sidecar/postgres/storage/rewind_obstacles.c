#include "sidecar/postgres/storage/rewind_obstacles.h"

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clean.h"
#include "base/file.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/volume.h"
#include "sidecar/postgres/storage/tree.h"

static const char *originals_dir_path(char buffer[LIMIT_PATH], const struct pg_paths *paths)
{
    (void)snprintf(buffer, LIMIT_PATH, "%.512s%.256s.rewind-kept", pg_paths_outside_data(paths),
                   strrchr(paths->data, '/'));
    return buffer;
}

bool is_postgres_directory(const char *name)
{
    return strcmp(name, "base") == 0 || strcmp(name, "global") == 0 ||
           (text_starts_with(name, "pg_") && strchr(name, '.') == NULL &&
            strcmp(name, "pg_log") != 0 && strcmp(name, "pg_logs") != 0);
}

/* Moves the original to `kept` and leaves a writable copy. Crash recovery may need the content, for
 * example of an included configuration file. */
static enum err_code replace_by_copy(const char *path, const char *kept, struct err *err)
{
    char copy[LIMIT_PATH + 8];
    struct stat st;
    (void)snprintf(copy, sizeof(copy), "%s.copy", path);
    bool copied =
        stat(path, &st) == 0 && S_ISREG(st.st_mode) && file_copy(path, copy, NULL) == ERR_OK;
    enum err_code code = tree_move(path, kept, err);
    return code == ERR_OK && copied ? dir_rename(copy, path, err) : code;
}

/* Moves symbolic links and unwritable files to `kept`. LIMIT_PATH bounds the recursion. */
static enum err_code move_obstacles(const char *directory, const char *kept, struct err *err)
{
    char path[LIMIT_PATH], to[LIMIT_PATH];
    struct stat st;
    enum err_code code = dir_make(kept, 0700, err);
    auto_dir struct dir dir = { 0 };
    if (code == ERR_OK)
        code = dir_list_if_exists(directory, &dir, err);
    for (const char *name; code == ERR_OK && (name = dir_next(&dir)) != NULL;) {
        if (is_postgres_directory(name) || lstat(path_join(path, directory, name), &st) != 0)
            continue;
        path_join(to, kept, name);
        if (S_ISDIR(st.st_mode)) {
            (void)chmod(path, st.st_mode | S_IRWXU);
            code = move_obstacles(path, to, err);
        } else if (S_ISLNK(st.st_mode) || access(path, W_OK) != 0) {
            code = replace_by_copy(path, to, err);
        }
    }
    (void)rmdir(kept); /* if it is empty */
    return code;
}

static enum err_code restore_originals(const char *kept, const char *directory, struct err *err)
{
    char from[LIMIT_PATH], path[LIMIT_PATH];
    struct stat st;
    auto_dir struct dir dir = { 0 };
    if (file_is_absent(kept))
        return ERR_OK;
    enum err_code code = dir_list(kept, &dir, err);
    if (code == ERR_OK)
        code = dir_make(directory, 0700, err);
    for (const char *name; code == ERR_OK && (name = dir_next(&dir)) != NULL;) {
        path_join(path, directory, name);
        if (lstat(path_join(from, kept, name), &st) == 0 && S_ISDIR(st.st_mode) &&
            file_exists(path)) {
            code = restore_originals(from, path, err);
            continue;
        }
        code = dir_remove(path, err);
        if (code == ERR_OK)
            code = tree_move(from, path, err);
    }
    (void)rmdir(kept);
    return code;
}

void rewind_obstacles_keep_log(const struct pg_paths *paths, const char *log_directory,
                               char ret_moved[LIMIT_PATH])
{
    char path[LIMIT_PATH], kept[LIMIT_PATH];
    bool absolute = log_directory[0] == '/';
    auto_free char *data = realpath(paths->data, NULL);
    auto_free char *log =
        realpath(absolute ? log_directory : path_join(path, paths->data, log_directory), NULL);
    ret_moved[0] = '\0';
    if (data == NULL || log == NULL || !text_starts_with(log, data) || log[strlen(data)] != '/')
        return;
    const char *relative = log + strlen(data) + 1;
    auto_free char *top = mem_strndup(relative, strcspn(relative, "/"));
    path_join(path, originals_dir_path(kept, paths), relative);
    if (is_postgres_directory(top) || dir_make_all(path, 0700, NULL) != ERR_OK)
        return;
    /* A copy to another volume must leave room for what belongs there. */
    if (dir_rename(log, path, NULL) == ERR_OK ||
        (tree_size(log) < volume_measure(path).free / 4 && tree_move(log, path, NULL) == ERR_OK))
        path_join(ret_moved, paths->data, relative);
}

enum err_code rewind_obstacles_remove(const struct pg_paths *paths, struct err *err)
{
    char kept[LIMIT_PATH];
    return move_obstacles(paths->data, originals_dir_path(kept, paths), err);
}

enum err_code rewind_obstacles_restore(const struct pg_paths *paths, struct err *err)
{
    char kept[LIMIT_PATH];
    return restore_originals(originals_dir_path(kept, paths), paths->data, err);
}
