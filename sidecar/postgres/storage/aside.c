#include "sidecar/postgres/storage/aside.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "base/clean.h"
#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"
#include "settings/data_dir.h"
#include "sidecar/postgres/datadir/standby_signal.h"
#include "sidecar/postgres/storage/spool.h"
#include "sidecar/postgres/storage/tree.h"

static const char *timestamped_old_path(char buffer[LIMIT_PATH], const char *path)
{
    char at[CLOCK_ISO_MAX];
    clock_iso(clock_wall(), at);
    (void)snprintf(buffer, LIMIT_PATH, "%.*s" ASIDE_INFIX "%.13s%.2s%.2sZ", PG_PATHS_MAX_LEN, path,
                   at, at + 14, at + 17);
    return buffer;
}

/* Returns the path of the data directory, resolved if it is a symbolic link. */
static char *real_data_path(char buffer[LIMIT_PATH], const struct pg_paths *paths)
{
    auto_free char *real = paths->fixed ? realpath(paths->data, NULL) : NULL;
    (void)text_copy(buffer, LIMIT_PATH, real != NULL ? real : paths->data);
    return buffer;
}

unsigned count_old_data_dirs(const struct pg_paths *paths)
{
    char parent[LIMIT_PATH], base[LIMIT_PATH];
    char *slash = strrchr(real_data_path(parent, paths), '/');
    (void)text_copy(base, sizeof(base), slash + 1);
    slash[1] = '\0';
    unsigned count = 0;
    auto_dir struct dir dir = { 0 };
    if (dir_list(parent, &dir, NULL) != ERR_OK)
        return 0;
    for (const char *name; (name = dir_next(&dir)) != NULL;)
        count += text_starts_with(name, base) && text_starts_with(name + strlen(base), ASIDE_INFIX);
    return count;
}

static bool same_volume(const char *a, const char *b)
{
    struct stat sa, sb;
    return stat(a, &sa) == 0 && stat(b, &sb) == 0 && sa.st_dev == sb.st_dev;
}

static bool can_create_sibling_dir(const char *directory)
{
    char parent[LIMIT_PATH];
    return same_volume(directory, path_join(parent, directory, "..")) && access(parent, W_OK) == 0;
}

/* Fails unless the old data can be kept beside the data directory. Inside it, backups would copy
 * the old data and pg_rewind would delete it. */
static enum err_code check_can_move_aside(const struct pg_paths *paths, struct err *err)
{
    if (!paths->fixed || (can_create_sibling_dir(paths->data) && !path_is_mount_point(paths->data)))
        return ERR_OK;
    return err_set(err, ERR_LIMIT,
                   "the old data cannot be kept beside %s, which is a mount point or has no "
                   "writable parent; copy what you need and run \"pgvigilctl reinit\"",
                   paths->data);
}

static enum err_code move_entries(const char *from, const char *prefix, const char *to,
                                  struct err *err)
{
    char source[LIMIT_PATH], target[LIMIT_PATH];
    enum err_code code = dir_make(to, 0700, err);
    auto_dir struct dir dir = { 0 };
    if (code == ERR_OK)
        code = dir_list_if_exists(from, &dir, err);
    for (const char *name; code == ERR_OK && (name = dir_next(&dir)) != NULL;)
        if (text_starts_with(name, prefix))
            code = tree_move(path_join(source, from, name), path_join(target, to, name), err);
    return code;
}

/* ---- directories that PGDATA links to ---- */

struct linked {
    const struct pg_paths *paths;
    char link[LIMIT_PATH];
    char prefix[32]; /* name prefix of our entries; another major version may share a tablespace */
    uint64_t bytes;  /* total size of the linked directories that need space on the data volume */
};
typedef enum err_code linked_fn(struct linked *linked, const char *directory, struct err *err);

/* Calls `fn` for the target of the link, unless an interrupted attempt has already moved it
 * aside. */
static enum err_code visit_link(struct linked *linked, linked_fn *fn, struct err *err)
{
    auto_free char *directory = path_is_link(linked->link) ? realpath(linked->link, NULL) : NULL;
    return directory == NULL || strstr(strrchr(directory, '/'), ASIDE_INFIX) != NULL
               ? ERR_OK
               : fn(linked, directory, err);
}

static enum err_code for_each_linked_dir(struct linked *linked, linked_fn *fn, struct err *err)
{
    char path[LIMIT_PATH];
    auto_text struct text version = text_new(16);
    path_join(linked->link, linked->paths->data, "pg_wal");
    enum err_code code = visit_link(linked, fn, err);
    (void)file_read(path_join(path, linked->paths->data, "PG_VERSION"), &version, NULL);
    (void)snprintf(linked->prefix, sizeof(linked->prefix), "PG_%ld_",
                   strtol(text_str(&version), NULL, 10));
    auto_dir struct dir dir = { 0 };
    if (code == ERR_OK)
        code = dir_list_if_exists(path_join(path, linked->paths->data, "pg_tblspc"), &dir, err);
    for (const char *name; code == ERR_OK && (name = dir_next(&dir)) != NULL;) {
        path_join(linked->link, path, name);
        code = visit_link(linked, fn, err);
    }
    return code;
}

static enum err_code require_space(const char *path, uint64_t bytes, struct err *err)
{
    struct volume volume = volume_measure(path);
    uint64_t required = space_required(volume, bytes);
    if (volume.free >= required)
        return ERR_OK;
    return err_set(err, ERR_LIMIT,
                   "a clone beside the old data needs %" PRIu64 " MB in %s, and %" PRIu64
                   " MB are free",
                   required >> 20, path, volume.free >> 20);
}

static enum err_code check_linked_dir_space(struct linked *linked, const char *directory,
                                            struct err *err)
{
    if (can_create_sibling_dir(directory) &&
        !same_volume(directory, pg_paths_data_volume(linked->paths)))
        return require_space(directory, tree_size(directory), err);
    linked->bytes += tree_size(directory);
    return ERR_OK;
}

enum err_code check_space_beside_old_data(const struct pg_paths *paths, uint64_t source_bytes,
                                          struct err *err)
{
    char path[LIMIT_PATH];
    struct linked linked = { .paths = paths };
    uint64_t bytes =
        source_bytes != 0 ? source_bytes : tree_size(path_join(path, paths->data, "base"));
    enum err_code code = check_can_move_aside(paths, err);
    if (code == ERR_OK)
        code = for_each_linked_dir(&linked, check_linked_dir_space, err);
    return code == ERR_OK ? require_space(pg_paths_data_volume(paths), bytes + linked.bytes, err)
                          : code;
}

/* Moves a linked WAL directory or tablespace aside, and repoints the old data directory to it. */
static enum err_code move_linked_dir_aside(struct linked *linked, const char *directory,
                                           struct err *err)
{
    char to[LIMIT_PATH];
    bool sibling = can_create_sibling_dir(directory);
    enum err_code code =
        move_entries(directory, linked->prefix,
                     timestamped_old_path(to, sibling ? directory : linked->link), err);
    if (code == ERR_OK)
        code = file_remove(linked->link, err);
    if (code != ERR_OK)
        return code;
    if (!sibling)
        return dir_rename(to, linked->link, err);
    log_warn("moved the contents of %s to %s", directory, to);
    return symlink(to, linked->link) == 0
               ? ERR_OK
               : err_errno(err, errno, "could not create %s", linked->link);
}

enum err_code move_data_dir_aside(const struct pg_paths *paths, struct err *err)
{
    char to[LIMIT_PATH], real[LIMIT_PATH];
    struct linked linked = { .paths = paths };
    enum err_code code = check_can_move_aside(paths, err);
    timestamped_old_path(to, real_data_path(real, paths));
    /* Create the rewind marker, so that PostgreSQL is not started on a partly moved directory. */
    if (code == ERR_OK)
        code = file_replace(paths->rewinding, "", 0, 0600, err);
    if (code == ERR_OK)
        code = for_each_linked_dir(&linked, move_linked_dir_aside, err);
    if (code == ERR_OK)
        code = paths->fixed ? move_entries(real, "", to, err) : dir_rename(paths->data, to, err);
    if (code != ERR_OK)
        return code;
    /* A former primary then opens as one, and is still held if it is moved back. */
    if (standby_signal_read(to) == STANDBY_SIGNAL_HELD)
        (void)standby_signal_move_aside(to, NULL);
    log_warn("moved the old data directory to %s; delete it when you no longer need it", to);
    return file_remove(paths->rewinding, err);
}

enum err_code move_spool_aside(const struct pg_paths *paths, struct err *err)
{
    char name[LIMIT_PATH], spool[LIMIT_PATH], to[LIMIT_PATH];
    bool empty = true;
    path_join(spool, pg_paths_outside_data(paths), spool_name(paths, name));
    enum err_code code = dir_is_empty(spool, &empty, err);
    if (code != ERR_OK || empty)
        return code;
    log_warn("moving the replaced data's unarchived WAL to %s", timestamped_old_path(to, spool));
    return dir_rename(spool, to, err);
}

/* ---- directories whose PGDATA is lost ---- */

/* Fails if a running server uses `directory`. `pattern` finds such servers in /proc, since every
 * PostgreSQL process has its data directory as its working directory. */
static enum err_code check_unused(const char *directory, const char *pattern, struct err *err)
{
    glob_t found = { .gl_pathc = 0 };
    struct stat ours, theirs;
    bool used = false;
    if (stat(directory, &ours) == 0 && glob(pattern, GLOB_NOSORT, NULL, &found) == 0)
        for (size_t i = 0; i < found.gl_pathc && !used; i++)
            used = stat(found.gl_pathv[i], &theirs) == 0 && theirs.st_dev == ours.st_dev &&
                   theirs.st_ino == ours.st_ino;
    globfree(&found);
    return used ? err_set(err, ERR_REFUSED,
                          "another PostgreSQL server uses %s; configure a different directory",
                          directory)
                : ERR_OK;
}

/* True if the file belongs in this cluster's pg_wal. A segment must have the cluster's system
 * identifier in its XLogLongPageHeaderData, or zeros if it was never used. */
static bool belongs_to_wal(const char *path, const char *name, uint64_t system_id)
{
    enum { XLP_SYSID_OFFSET = 24 };
    static const char *const others[] = { "archive_status", "summaries", "xlogtemp.", "RECOVERY",
                                          "pgvigil_check",  "walg_data", ".wal-g" };
    size_t digits = strspn(name, "0123456789ABCDEF");
    uint64_t id = 0;
    for (size_t i = 0; i < sizeof(others) / sizeof(others[0]); i++)
        if (text_starts_with(name, others[i]))
            return true;
    if (digits != 24 || name[digits] != '\0')
        return digits == 24 || strcmp(name + digits, ".history") == 0;
    auto_close int fd = open(path, O_RDONLY | O_CLOEXEC);
    return fd >= 0 && pread(fd, &id, sizeof(id), XLP_SYSID_OFFSET) >= 0 &&
           (id == 0 || id == system_id);
}

enum err_code orphan_clear_wal(const struct pg_paths *paths, const char *directory,
                               uint64_t system_id, struct err *err)
{
    char path[LIMIT_PATH];
    auto_dir struct dir dir = { 0 };
    if (file_is_absent(directory))
        return ERR_OK;
    enum err_code code = check_unused(directory, "/proc/[0-9]*/cwd/pg_wal", err);
    if (code == ERR_OK)
        code = dir_list(directory, &dir, err);
    for (const char *name; code == ERR_OK && (name = dir_next(&dir)) != NULL;)
        if (!belongs_to_wal(path_join(path, directory, name), name, system_id))
            code = err_set(
                err, ERR_REFUSED,
                "%s is not a WAL file of this cluster; move it away or configure a different waldir",
                path);
    if (code == ERR_OK)
        code = spool_save(paths, directory, NULL, SPOOL_MOVE_ANY, false, err);
    dir_rewind(&dir);
    for (const char *name; code == ERR_OK && (name = dir_next(&dir)) != NULL;)
        code = dir_remove(path_join(path, directory, name), err);
    return code;
}

enum err_code orphan_move_tablespace(const struct pg_paths *paths, const char *directory,
                                     const char *prefix, struct err *err)
{
    char to[LIMIT_PATH], inside[LIMIT_PATH];
    bool empty = true;
    if (dir_is_empty(directory, &empty, NULL) != ERR_OK || empty)
        return ERR_OK;
    enum err_code code = check_unused(directory, "/proc/[0-9]*/cwd/pg_tblspc/*", err);
    if (code != ERR_OK)
        return code;
    if (can_create_sibling_dir(directory)) {
        timestamped_old_path(to, directory);
    } else {
        char real[LIMIT_PATH];
        code = check_can_move_aside(paths, err);
        if (code == ERR_OK)
            code = require_space(pg_paths_data_volume(paths), tree_size(directory), err);
        if (code == ERR_OK)
            code = dir_make(timestamped_old_path(inside, real_data_path(real, paths)), 0700, err);
        if (code != ERR_OK)
            return code;
        (void)snprintf(to, sizeof(to), "%.*s/tablespace.XXXXXX", LIMIT_PATH - 32, inside);
        if (mkdtemp(to) == NULL)
            return err_errno(err, errno, "could not create %s", to);
    }
    log_warn("moving the orphaned tablespace in %s to %s", directory, to);
    return move_entries(directory, prefix, to, err);
}
