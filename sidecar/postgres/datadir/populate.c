#include "sidecar/postgres/datadir/populate.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "cluster/restored.h"
#include "postgres/data_sync.h"
#include "settings/data_dir.h"
#include "sidecar/postgres/datadir/held_subscriptions.h"
#include "sidecar/postgres/datadir/lost_found.h"
#include "sidecar/postgres/datadir/marker.h"
#include "sidecar/postgres/datadir/staging.h"
#include "sidecar/postgres/storage/tree.h"

static bool has_marker(const struct pg_paths *paths)
{
    enum marker marker = marker_read(paths);
    /* T3: a directory that a restore keeps has been moved here while a command was cloning. */
    if (marker == MARKER_OUTDATED && file_exists_in(paths->data, ABANDONED_FILE))
        return false;
    return marker != MARKER_NONE && marker != MARKER_UNREADABLE;
}

/* Returns whether `name` is an entry that an empty data directory may have if it cannot be
 * renamed. */
static bool is_ignored_entry(const struct pg_paths *paths, const char *name)
{
    return paths->fixed &&
           (strcmp(name, LOST_AND_FOUND) == 0 || strcmp(name, STAGING_DIR_NAME) == 0);
}

enum err_code populate_check_empty(const struct pg_paths *paths, bool *ret_empty, struct err *err)
{
    auto_dir struct dir dir = { 0 };
    enum err_code code = access(paths->data, F_OK) != 0 && errno == ENOENT
                             ? ERR_OK
                             : dir_list(paths->data, &dir, err);
    if (code != ERR_OK)
        return code;
    const char *name = dir_next(&dir);
    while (name != NULL && is_ignored_entry(paths, name))
        name = dir_next(&dir);
    *ret_empty = name == NULL;
    return ERR_OK;
}

/* ---- emptying in place ---- */

static enum err_code remove_entry(const char *path, struct err *err)
{
    if (!path_is_link(path) && path_is_mount_point(path))
        return err_set(err, ERR_REFUSED,
                       "cannot empty the data directory, because %s is a mount point; mount it "
                       "elsewhere and link to it",
                       path);
    return dir_remove(path, err);
}

static enum err_code remove_contents(const struct pg_paths *paths, struct err *err)
{
    char path[LIMIT_PATH];
    auto_dir struct dir dir = { 0 };
    enum err_code code = dir_list_if_exists(paths->data, &dir, err);
    for (const char *name; code == ERR_OK && (name = dir_next(&dir)) != NULL;)
        if (!is_ignored_entry(paths, name))
            code = remove_entry(path_join(path, paths->data, name), err);
    if (code == ERR_OK && !paths->fixed)
        code = dir_remove(paths->data, err);
    return code;
}

static enum err_code remove_marker(const struct pg_paths *paths, struct err *err)
{
    lost_found_restore(paths);
    return marker_remove(paths, err);
}

/* Empties a data directory flagged incomplete; pg_control first, so the rest can never be
 * started. */
static enum err_code remove_incomplete_data(const struct pg_paths *paths, struct err *err)
{
    char path[LIMIT_PATH];
    if (!has_marker(paths))
        return ERR_OK;
    enum err_code code = ERR_OK;
    if (marker_read(paths) == MARKER_BOOTSTRAPPED)
        code = marker_write(paths, MARKER_PARTIAL, NULL, err);
    if (code == ERR_OK && !path_is_link(path_join(path, paths->data, "global")) &&
        file_exists_in(paths->data, "global/pg_control"))
        code = file_remove(path_join(path, paths->data, "global/pg_control"), err);
    if (code == ERR_OK)
        code = marker_clear_linked_directories(paths, err);
    if (code == ERR_OK)
        code = remove_contents(paths, err);
    return code == ERR_OK ? remove_marker(paths, err) : code;
}

enum err_code populate_remove_leftovers(const struct pg_paths *paths, struct err *err)
{
    enum err_code code = staging_remove(paths, err);
    return code == ERR_OK ? remove_incomplete_data(paths, err) : code;
}

/* Writes the marker and removes postmaster.pid, which pgBackRest refuses. No server is running. */
static enum err_code prepare_for_command(const struct pg_paths *paths, struct err *err)
{
    char path[LIMIT_PATH];
    enum err_code code = marker_write(paths, MARKER_PARTIAL, NULL, err);
    if (code == ERR_OK)
        code = file_remove(path_join(path, paths->data, "postmaster.pid"), err);
    if (code == ERR_OK && paths->fixed)
        lost_found_hide(paths);
    return code;
}

enum err_code populate_begin(const struct pg_paths *paths, enum populate_mode by, struct err *err)
{
    bool empty = true;
    enum err_code code = populate_check_empty(paths, &empty, err);
    if (code == ERR_OK && !empty && !has_marker(paths))
        return err_set(err, ERR_REFUSED, "%s is not empty; refusing to overwrite it", paths->data);
    if (code == ERR_OK)
        code = by == POPULATE_BY_DELTA ? staging_remove(paths, err)
                                       : populate_remove_leftovers(paths, err);
    if (code == ERR_OK && (by == POPULATE_BY_TOOL || !paths->fixed))
        code = staging_prepare(paths, err);
    if (code != ERR_OK)
        return code;
    return by == POPULATE_BY_TOOL ? staging_begin_attempt(paths, true, err)
                                  : prepare_for_command(paths, err);
}

static bool is_staged(const struct pg_paths *paths)
{
    return file_exists_in(paths->staging_data, "PG_VERSION");
}

const char *populate_result_path(const struct pg_paths *paths)
{
    if (is_staged(paths))
        return paths->staging_data;
    bool complete = file_exists_in(paths->data, "PG_VERSION") &&
                    file_exists_in(paths->data, "global/pg_control");
    return complete && has_marker(paths) ? paths->data : NULL;
}

/* Moves the staged entries into a data directory that cannot be renamed. The source's lost+found is
 * not part of the database and is skipped. */
static enum err_code move_staged_entries(const struct pg_paths *paths, struct err *err)
{
    char from[LIMIT_PATH], to[LIMIT_PATH];
    enum err_code code = marker_write(paths, MARKER_PARTIAL, paths->staging_data, err);
    if (code == ERR_OK)
        code = staging_keep_linked_dirs(paths, err);
    struct stat staged;
    if (stat(paths->staging_data, &staged) == 0) /* it may allow group access */
        (void)chmod(paths->data, staged.st_mode & 0750);
    auto_dir struct dir dir = { 0 };
    if (code == ERR_OK)
        code = dir_list(paths->staging_data, &dir, err);
    for (const char *name; code == ERR_OK && (name = dir_next(&dir)) != NULL;)
        if (!is_ignored_entry(paths, name))
            code = dir_rename(path_join(from, paths->staging_data, name),
                              path_join(to, paths->data, name), err);
    return code == ERR_OK ? staging_remove(paths, err) : code;
}

/* Clears the data directory after a command has populated the staging directory. Linked directories
 * are kept, because the new data may link to the same ones as the old. */
static enum err_code clear_for_staged_data(const struct pg_paths *paths, struct err *err)
{
    enum err_code code = remove_contents(paths, err);
    return code == ERR_OK ? marker_remove(paths, err) : code;
}

/* Makes the new data durable. Afterwards it is either in the staging directory, or in the data
 * directory with the marker file present. */
static enum err_code persist_new_data(const struct pg_paths *paths, struct err *err)
{
    const char *result = populate_result_path(paths);
    bool by_command = has_marker(paths);
    if (result == NULL)
        return err_set(err, ERR_NOT_FOUND, "there is no complete data directory in %s",
                       paths->data);
    enum err_code code = by_command ? data_sync(result, err) : ERR_OK; /* it may not have synced */
    if (code != ERR_OK)
        return code;
    if (!is_staged(paths))
        return staging_remove(paths, err);
    code = by_command ? clear_for_staged_data(paths, err) : ERR_OK;
    return code == ERR_OK && paths->fixed ? move_staged_entries(paths, err) : code;
}

enum err_code populate_finish_clone(const struct pg_paths *paths, struct err *err)
{
    enum err_code code = persist_new_data(paths, err);
    if (code == ERR_OK) /* the hold was for the data that this clone replaces */
        code = held_subscriptions_release(paths, err);
    if (code != ERR_OK)
        return code;
    if (has_marker(paths))
        return remove_marker(paths, err);
    code = staging_mark_complete(paths, "clone", err);
    return code == ERR_OK ? staging_install(paths, err) : code;
}

enum err_code populate_finish_bootstrap(const struct pg_paths *paths, struct err *err)
{
    enum err_code code = persist_new_data(paths, err);
    if (code != ERR_OK)
        return code;
    return has_marker(paths) ? marker_write(paths, MARKER_BOOTSTRAPPED, NULL, err)
                             : staging_mark_complete(paths, "initdb", err);
}

const char *populate_pending_bootstrap(const struct pg_paths *paths)
{
    enum marker marker = marker_read(paths);
    if (marker == MARKER_BOOTSTRAPPED && file_exists_in(paths->data, "PG_VERSION"))
        return paths->data;
    return marker == MARKER_NONE && staging_is_complete(paths, "initdb") ? paths->staging_data
                                                                         : NULL;
}

enum err_code populate_install_bootstrap(const struct pg_paths *paths, struct err *err)
{
    enum marker marker = marker_read(paths);
    if (marker == MARKER_BOOTSTRAPPED)
        return remove_marker(paths, err);
    if (marker != MARKER_NONE)
        return err_set(err, ERR_NOT_FOUND, "there is no complete data directory in %s",
                       paths->data);
    return staging_install(paths, err);
}

enum err_code populate_discard_data(const struct pg_paths *paths, bool keep, bool *ret_kept,
                                    struct err *err)
{
    enum marker marker = marker_read(paths);
    *ret_kept = keep && file_exists_in(paths->data, "PG_VERSION");
    if (!*ret_kept && !paths->fixed && marker == MARKER_NONE)
        return staging_remove_data_dir(paths, err);
    /* Do not record a partial copy's links for removal: they may lead into a backup. */
    const char *owner = marker == MARKER_NONE ? paths->data : NULL;
    char mark[LIMIT_PATH];
    enum err_code code = marker_write(paths, MARKER_PARTIAL, owner, err);
    if (code == ERR_OK && file_exists(path_join(mark, paths->data, ABANDONED_FILE)))
        code = file_remove(mark, err);
    if (code == ERR_OK)
        code = file_remove(paths->rewinding, err);
    return code == ERR_OK && !*ret_kept ? populate_remove_leftovers(paths, err) : code;
}
