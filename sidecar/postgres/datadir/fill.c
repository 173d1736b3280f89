#include "sidecar/postgres/datadir/fill.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "settings/data_dir.h"
#include "sidecar/postgres/datadir/files.h"
#include "sidecar/postgres/datadir/fresh.h"
#include "sidecar/postgres/datadir/lost_found.h"
#include "sidecar/postgres/datadir/marker.h"
#include "sidecar/postgres/storage/tree.h"

static bool has(const char *directory, const char *name)
{
    char path[LIMIT_PATH];
    return file_exists(path_join(path, directory, name));
}

static bool is_marked(const struct place *place)
{
    enum marker marker = marker_read(place);
    return marker != MARKER_NONE && marker != MARKER_UNREADABLE;
}

/* What a fixed directory may hold without having data. */
static bool is_furniture(const struct place *place, const char *name)
{
    return place->fixed && (strcmp(name, LOST_AND_FOUND) == 0 || strcmp(name, PLACE_STAGING) == 0);
}

enum err_code fill_is_vacant(const struct place *place, bool *ret_vacant, struct err *err)
{
    auto_dir DIR *dir = opendir(place->data);
    if (dir == NULL && errno != ENOENT)
        return err_errno(err, errno, "cannot open directory %s", place->data);
    errno = 0;
    const char *name = dir_next(dir);
    while (name != NULL && is_furniture(place, name))
        name = dir_next(dir);
    if (name == NULL && errno != 0)
        return err_errno(err, errno, "cannot read directory %s", place->data);
    *ret_vacant = name == NULL;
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

static enum err_code remove_contents(const struct place *place, struct err *err)
{
    char path[LIMIT_PATH];
    enum err_code code = ERR_OK;
    auto_dir DIR *dir = opendir(place->data);
    if (dir == NULL && errno != ENOENT)
        return err_errno(err, errno, "cannot open directory %s", place->data);
    for (const char *name; code == ERR_OK && (name = dir_next(dir)) != NULL;)
        if (!is_furniture(place, name))
            code = remove_entry(path_join(path, place->data, name), err);
    if (code == ERR_OK && !place->fixed)
        code = dir_remove(place->data, err);
    return code;
}

/* The control file goes first, so that the rest cannot be started even if the marker is lost. */
static enum err_code clear_marked(const struct place *place, struct err *err)
{
    char path[LIMIT_PATH];
    if (!is_marked(place))
        return ERR_OK;
    enum err_code code = ERR_OK;
    if (marker_read(place) == MARKER_BOOTSTRAPPED)
        code = marker_write(place, MARKER_PARTIAL, NULL, err);
    if (code == ERR_OK && !path_is_link(path_join(path, place->data, "global")) &&
        has(place->data, "global/pg_control"))
        code = file_remove(path_join(path, place->data, "global/pg_control"), err);
    if (code == ERR_OK)
        code = marker_clear_linked(place, err);
    if (code == ERR_OK)
        code = remove_contents(place, err);
    if (code != ERR_OK)
        return code;
    lost_found_restore(place);
    return marker_remove(place, err);
}

enum err_code fill_abandon(const struct place *place, struct err *err)
{
    enum err_code code = fresh_remove(place, err);
    return code == ERR_OK ? clear_marked(place, err) : code;
}

/* pgBackRest refuses a directory that has postmaster.pid. The caller has checked that no server runs. */
static enum err_code ready_for_command(const struct place *place, struct err *err)
{
    char path[LIMIT_PATH];
    enum err_code code = marker_write(place, MARKER_PARTIAL, NULL, err);
    if (code == ERR_OK)
        code = file_remove(path_join(path, place->data, "postmaster.pid"), err);
    if (code == ERR_OK && place->fixed)
        lost_found_hide(place);
    return code;
}

enum err_code fill_begin(const struct place *place, enum fill_by by, struct err *err)
{
    bool vacant = true;
    enum err_code code = fill_is_vacant(place, &vacant, err);
    if (code == ERR_OK && !vacant && !is_marked(place))
        return err_set(err, ERR_REFUSED, "%s is not empty; refusing to overwrite it", place->data);
    if (code == ERR_OK)
        code = by == FILL_BY_DELTA ? fresh_remove(place, err) : fill_abandon(place, err);
    if (code == ERR_OK && (by == FILL_BY_TOOL || !place->fixed))
        code = fresh_prepare(place, err);
    if (code != ERR_OK)
        return code;
    return by == FILL_BY_TOOL ? fresh_begin(place, true, err) : ready_for_command(place, err);
}

/* ---- the result ---- */

static bool is_staged(const struct place *place)
{
    return has(place->fresh_data, "PG_VERSION");
}

const char *fill_result(const struct place *place)
{
    if (is_staged(place))
        return place->fresh_data;
    bool whole = has(place->data, "PG_VERSION") && has(place->data, "global/pg_control");
    return whole && is_marked(place) ? place->data : NULL;
}

/* A user's command may have left everything in the page cache, also on other volumes. */
static enum err_code sync_result(const char *data, struct err *err)
{
    char path[LIMIT_PATH], link[LIMIT_PATH];
    enum err_code code = dir_sync_system(data, err);
    if (code == ERR_OK && path_is_link(path_join(link, data, "pg_wal")))
        code = dir_sync_system(link, err);
    auto_dir DIR *dir = opendir(path_join(path, data, "pg_tblspc"));
    for (const char *name; code == ERR_OK && (name = dir_next(dir)) != NULL;)
        code = dir_sync_system(path_join(link, path, name), err);
    return code;
}

/* The source's lost+found is no part of the database. */
static enum err_code move_up(const struct place *place, struct err *err)
{
    char from[LIMIT_PATH], to[LIMIT_PATH];
    enum err_code code = marker_write(place, MARKER_PARTIAL, place->fresh_data, err);
    if (code == ERR_OK)
        code = fresh_disown(place, err);
    auto_dir DIR *dir = opendir(place->fresh_data);
    if (code == ERR_OK && dir == NULL)
        return err_errno(err, errno, "cannot open directory %s", place->fresh_data);
    for (const char *name; code == ERR_OK && (name = dir_next(dir)) != NULL;)
        if (!is_furniture(place, name))
            code = dir_rename(path_join(from, place->fresh_data, name),
                              path_join(to, place->data, name), err);
    return code == ERR_OK ? fresh_remove(place, err) : code;
}

/* A command has filled the staging directory, perhaps with links to where the old data had its own. */
static enum err_code make_way(const struct place *place, struct err *err)
{
    enum err_code code = remove_contents(place, err);
    return code == ERR_OK ? marker_remove(place, err) : code;
}

/* Afterwards the result is durable, and is either staged beside the data directory or marked in it. */
static enum err_code settle(const struct place *place, struct err *err)
{
    const char *result = fill_result(place);
    bool by_command = is_marked(place);
    if (result == NULL)
        return err_set(err, ERR_NOT_FOUND, "there is no complete data directory in %s",
                       place->data);
    enum err_code code = by_command ? sync_result(result, err) : ERR_OK;
    if (code != ERR_OK)
        return code;
    if (!is_staged(place))
        return fresh_remove(place, err);
    code = by_command ? make_way(place, err) : ERR_OK;
    return code == ERR_OK && place->fixed ? move_up(place, err) : code;
}

static enum err_code unmark(const struct place *place, struct err *err)
{
    lost_found_restore(place);
    return marker_remove(place, err);
}

enum err_code fill_finish_clone(const struct place *place, struct err *err)
{
    enum err_code code = settle(place, err);
    if (code != ERR_OK)
        return code;
    if (is_marked(place))
        return unmark(place, err);
    code = fresh_complete(place, "clone", err);
    return code == ERR_OK ? fresh_adopt(place, err) : code;
}

enum err_code fill_finish_bootstrap(const struct place *place, struct err *err)
{
    enum err_code code = settle(place, err);
    if (code != ERR_OK)
        return code;
    return is_marked(place) ? marker_write(place, MARKER_BOOTSTRAPPED, NULL, err)
                            : fresh_complete(place, "initdb", err);
}

const char *fill_waiting(const struct place *place)
{
    enum marker marker = marker_read(place);
    if (marker == MARKER_BOOTSTRAPPED && has(place->data, "PG_VERSION"))
        return place->data;
    return marker == MARKER_NONE && fresh_is_complete(place, "initdb") ? place->fresh_data : NULL;
}

enum err_code fill_adopt(const struct place *place, struct err *err)
{
    enum marker marker = marker_read(place);
    if (marker == MARKER_BOOTSTRAPPED)
        return unmark(place, err);
    if (marker != MARKER_NONE)
        return err_set(err, ERR_NOT_FOUND, "there is no complete data directory in %s",
                       place->data);
    return fresh_adopt(place, err);
}

/* ---- giving the data up ---- */

enum err_code fill_discard(const struct place *place, bool keep, bool *ret_kept, struct err *err)
{
    enum marker marker = marker_read(place);
    *ret_kept = keep && has(place->data, "PG_VERSION");
    if (!*ret_kept && !place->fixed && marker == MARKER_NONE)
        return fresh_remove_data(place, err);
    /* The links of a partial copy may lead into a backup. */
    const char *owner = marker == MARKER_NONE ? place->data : NULL;
    enum err_code code = marker_write(place, MARKER_PARTIAL, owner, err);
    if (code == ERR_OK)
        code = file_remove(place->rewinding, err);
    return code == ERR_OK && !*ret_kept ? fill_abandon(place, err) : code;
}
