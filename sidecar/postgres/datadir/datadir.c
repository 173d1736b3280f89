#include "sidecar/postgres/datadir/datadir.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clean.h"
#include "base/file.h"
#include "base/text.h"
#include "settings/data_dir.h"
#include "sidecar/postgres/datadir/held_subscriptions.h"
#include "sidecar/postgres/datadir/manual_restore.h"
#include "sidecar/postgres/datadir/marker.h"
#include "sidecar/postgres/datadir/populate.h"
#include "sidecar/postgres/datadir/standby_signal.h"
#include "sidecar/postgres/storage/spool.h"
#include "sidecar/postgres/storage/tree.h"
#include "sidecar/postgres/storage/wal_files.h"
#include "sidecar/postgres/upgrade/files.h"

static enum data_dir report_broken(struct datadir *dir, const char *problem, const char *path)
{
    snprintf(dir->error, sizeof(dir->error), "%.200s %.300s", path, problem);
    return DATA_DIR_BROKEN;
}

static enum data_dir report_errno(struct datadir *dir, const char *problem, const char *path)
{
    struct err err;
    (void)data_dir_access_error(errno, problem, &err);
    return report_broken(dir, err.text, path);
}

static enum data_dir report_unreadable_marker(struct datadir *dir, const char *path)
{
    auto_text struct text content = text_new(LIMIT_FILE);
    struct err err = { .text = "its marker file has no modification time" };
    (void)file_read(path, &content, &err);
    snprintf(dir->error, sizeof(dir->error),
             "it is not known whether the data directory is complete: %.400s", err.text);
    return DATA_DIR_BROKEN;
}

static enum data_dir report_missing_files(const struct pg_paths *paths, struct datadir *dir)
{
    if (errno != ENOENT && errno != ENOTDIR)
        return report_errno(dir, "cannot be read", paths->data);
    return report_broken(
        dir, "is not empty and is not a PostgreSQL data directory; move its contents elsewhere",
        paths->data);
}

static enum data_dir classify_without_data(const struct pg_paths *paths, struct datadir *dir)
{
    const char *waiting = populate_pending_bootstrap(paths);
    dir->staged = waiting == paths->staging_data;
    return waiting != NULL ? DATA_DIR_STAGED : DATA_DIR_EMPTY;
}

/* Reports the directory as broken: it may be a partial copy or the only complete one, so it is
 * neither started nor replaced. */
static enum data_dir report_possibly_incomplete(const struct pg_paths *paths, struct datadir *dir,
                                                const char *marker_file)
{
    snprintf(dir->error, sizeof(dir->error),
             "%.150s may be incomplete: a clone or bootstrap was interrupted, and its files have "
             "changed since. If you have put whole data there, remove %.200s",
             paths->data, marker_file);
    return DATA_DIR_BROKEN;
}

/* Classifies the data directory. Its contents are read before the "incomplete" marker file, because
 * the marker is written before them and removed after them. */
static enum data_dir classify_data_dir(const struct pg_paths *paths, struct datadir *dir)
{
    char path[LIMIT_PATH];
    bool empty = true;
    struct err err = { .code = ERR_OK };

    if (data_dir_check(paths->data, &err) != ERR_OK)
        return report_broken(dir, err.text, paths->data);
    if (!paths->fixed && data_dir_is_unrenamable(paths->data))
        return report_broken(dir,
                             "has become a mount point or symbolic link, or its parent is not "
                             "writable for this user; undo that or restart the sidecar",
                             paths->data);
    if (!paths->fixed && !path_has_writable_parent(paths->data))
        return report_errno(dir, "cannot be replaced because its parent directory is not writable",
                            paths->data);
    if (populate_check_empty(paths, &empty, &err) != ERR_OK) {
        snprintf(dir->error, sizeof(dir->error), "%s", err.text);
        return DATA_DIR_BROKEN;
    }
    enum marker marker = marker_read(paths);
    if (marker == MARKER_UNREADABLE)
        return report_unreadable_marker(dir, marker_path(path, paths));
    if (marker == MARKER_OUTDATED)
        return report_possibly_incomplete(paths, dir, marker_path(path, paths));
    if (empty || marker != MARKER_NONE)
        return classify_without_data(paths, dir);
    if (paths->fixed && file_exists(paths->staging))
        return report_possibly_incomplete(paths, dir, paths->staging);
    if ((dir->manual_restore = manual_restore_evidence(paths)) != NULL)
        return report_broken(dir, "was restored by hand and is left untouched", paths->data);
    if (!file_exists_in(paths->data, "PG_VERSION") ||
        !file_exists_in(paths->data, "global/pg_control"))
        return report_missing_files(paths, dir);
    if (access(paths->data, R_OK | W_OK | X_OK) != 0)
        return report_errno(dir, "is not writable", paths->data);
    return DATA_DIR_VALID;
}

static int read_major_version(const char *directory)
{
    char path[LIMIT_PATH];
    auto_text struct text text = text_new(LIMIT_NAME);
    if (file_read(path_join(path, directory, "PG_VERSION"), &text, NULL) != ERR_OK)
        return 0;
    long major = strtol(text_str(&text), NULL, 10);
    return major > 0 && major < 100 ? (int)major : 0;
}

void datadir_inspect(const struct pg_paths *paths, struct datadir *ret)
{
    struct datadir dir = { .upgrade = upgrade_files_read(paths) };
    dir.dir = upgrade_stage_is_unsettled(dir.upgrade.stage) ? DATA_DIR_BROKEN
                                                            : classify_data_dir(paths, &dir);
    dir.major = dir.dir == DATA_DIR_EMPTY
                    ? 0
                    : read_major_version(dir.staged ? paths->staging_data : paths->data);
    if (dir.dir == DATA_DIR_VALID) {
        dir.system_id = upgrade_read_system_id(paths->data);
        dir.signal = standby_signal_read(paths->data);
        dir.holds_subscriptions = held_subscriptions_exist(paths);
        dir.restoring =
            file_exists_in(paths->data, "recovery.signal") && file_exists(paths->post_bootstrap);
        dir.backup_label = file_exists_in(paths->data, "backup_label");
        dir.rewinding = file_exists(paths->rewinding);
        wal_newest_complete_segment(paths, dir.newest_segment);
        wal_newest_missed_segment(paths, dir.newest_segment, dir.missed_segment);
        conf_state_read(paths, &dir.conf);
    }
    *ret = dir;
}

/* The PID in postmaster.pid may have been reused, so the process's cwd must be PGDATA too. */
enum err_code datadir_check_unused(const struct pg_paths *paths, struct err *err)
{
    char path[LIMIT_PATH];
    auto_text struct text pid_file = text_new(LIMIT_FILE);
    if (file_is_absent(path_join(path, paths->data, "postmaster.pid")))
        return ERR_OK;
    enum err_code code = file_read(path, &pid_file, err);
    if (code != ERR_OK)
        return code == ERR_NOT_FOUND ? ERR_OK : code;
    long pid = labs(strtol(text_str(&pid_file), NULL, 10)); /* negative in single-user mode */
    (void)snprintf(path, sizeof(path), "/proc/%ld/cwd", pid);
    if (!file_is_same(paths->data, path))
        return ERR_OK;
    return err_set(err, ERR_CONFLICT,
                   "process %ld is using %s but was not started by pgvigil; stop it (a "
                   "paused Patroni leaves PostgreSQL running)",
                   pid, paths->data);
}

char *datadir_read_dynamic_config(const struct pg_paths *paths)
{
    char path[LIMIT_PATH];
    auto_text struct text text = text_new(LIMIT_HTTP_BODY);
    path_join(path, paths->data, DATADIR_DYNAMIC);
    return file_read(path, &text, NULL) == ERR_OK ? text_take(&text) : NULL;
}

static enum err_code read_history(const struct pg_paths *paths, uint32_t tli, struct text *text,
                                  struct err *err)
{
    char path[LIMIT_PATH];
    return tli == 1 ? ERR_OK : file_read(wal_history_path(path, paths->data, tli), text, err);
}

enum err_code datadir_history(const struct pg_paths *paths, uint32_t tli, struct timeline *ret,
                              struct err *err)
{
    auto_text struct text text = text_new(TIMELINE_FILE_MAX);
    enum err_code code = read_history(paths, tli, &text, err);
    return code == ERR_OK ? timeline_parse(tli, text_str(&text), ret, err) : code;
}

char *datadir_history_file(const struct pg_paths *paths, uint32_t tli)
{
    auto_text struct text text = text_new(TIMELINE_FILE_MAX);
    return read_history(paths, tli, &text, NULL) == ERR_OK ? text_take(&text) : NULL;
}

uint32_t datadir_segment_timeline(const struct timeline *timeline, lsn_t segment_end)
{
    for (size_t i = 0; i < timeline->n; i++)
        if (timeline->entries[i].switch_at >= segment_end)
            return timeline->entries[i].tli;
    return timeline->tli;
}

enum err_code datadir_wal_end(const struct pg_paths *paths, const struct controldata *control,
                              struct wal_end *ret_end, struct err *err)
{
    char wal[LIMIT_PATH], path[LIMIT_PATH], name[WAL_NAME_MAX];
    uint64_t size = control->segment_size;
    lsn_t start = control->redo; /* after pg_rewind, this is the source's redo point */
    struct timeline timeline;
    struct stat st;
    enum err_code code = wal_read_backup_start_lsn(paths, &start, err);
    if (code == ERR_OK || code == ERR_NOT_FOUND)
        code = datadir_history(paths, controldata_timeline(control), &timeline, err);
    if (code != ERR_OK)
        return code;
    path_join(wal, paths->data, "pg_wal");
    *ret_end = (struct wal_end){ .position = start - start % size };
    for (;; ret_end->position += size) {
        lsn_t at = ret_end->position;
        wal_file_name(
            (struct wal_file){ datadir_segment_timeline(&timeline, at + size), at / size }, size,
            name);
        if (!wal_segment_matches_name(wal, name, size) ||
            stat(path_join(path, wal, name), &st) != 0 || wal_segment_is_stand_in(&st))
            return ERR_OK;
        if (st.st_mtime > ret_end->changed_s)
            ret_end->changed_s = st.st_mtime;
    }
}
