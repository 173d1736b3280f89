#include "sidecar/postgres/storage/wal_pin.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "base/mem.h"
#include "loop/loop.h"
#include "sidecar/core/replay_stall.h"
#include "sidecar/postgres/storage/tree.h"
#include "sidecar/postgres/storage/wal_files.h"

enum { CUT_OFF_MS = 1000 }; /* far more than the delay of a standby that works */

/* Only pg_wal is sure to be on the WAL's file system. pg_rewind removes files there that the source
 * lacks, except paths that contain ".DS_Store". */
static const char pin_directory[] = "pg_wal/pgvigil_pins.DS_Store";

static bool is_segment_name(const char *name)
{
    return strlen(name) == 24 && strspn(name, "0123456789ABCDEF") == 24;
}

void wal_pin(const struct pg_paths *paths)
{
    char wal[LIMIT_PATH], pins[LIMIT_PATH], from[LIMIT_PATH], to[LIMIT_PATH];
    (void)mkdir(path_join(pins, paths->data, pin_directory), 0700);
    auto_dir DIR *dir = opendir(path_join(wal, paths->data, "pg_wal"));
    for (const char *name; (name = dir_next(dir)) != NULL;)
        if (is_segment_name(name) &&
            link(path_join(from, wal, name), path_join(to, pins, name)) != 0)
            continue; /* pinned already, just removed, or the file system has no links */
}

/* A checkpoint may have recycled a pinned segment. PostgreSQL would overwrite it under its new
 * name, so remove that name. */
static enum err_code remove_recycled(const char *wal, uint64_t segment_size, struct err *err)
{
    char path[LIMIT_PATH];
    struct stat st;
    enum err_code code = ERR_OK;
    auto_dir DIR *dir = opendir(wal);
    for (const char *name; code == ERR_OK && (name = dir_next(dir)) != NULL;)
        if (is_segment_name(name) && stat(path_join(path, wal, name), &st) == 0 &&
            st.st_nlink > 1 && wal_segment_is_unused(wal, name, segment_size))
            code = file_remove(path, err);
    return code;
}

enum err_code wal_pin_restore(const struct pg_paths *paths, uint64_t segment_size, lsn_t from,
                              lsn_t to, struct err *err)
{
    char wal[LIMIT_PATH], pins[LIMIT_PATH], pin[LIMIT_PATH], path[LIMIT_PATH];
    struct wal_file file;
    auto_dir DIR *dir = opendir(path_join(pins, paths->data, pin_directory));
    if (dir == NULL || segment_size == 0)
        return ERR_OK;
    enum err_code code = remove_recycled(path_join(wal, paths->data, "pg_wal"), segment_size, err);
    for (const char *name; code == ERR_OK && (name = dir_next(dir)) != NULL;) {
        bool wanted = wal_file_parse(name, segment_size, &file) &&
                      file.segment >= from / segment_size && file.segment < to / segment_size;
        if (wanted && !file_exists(path_join(path, wal, name)) &&
            wal_segment_is_current(pins, name, segment_size))
            code = dir_rename(path_join(pin, pins, name), path, err);
    }
    return code == ERR_OK ? dir_remove(pins, err) : code;
}

/* ---- a running server ---- */

struct pin_job {
    struct wal_pins *pins; /* not to be used in the worker thread */
    struct pg_paths paths;
    bool pin;
};

static void run_job(void *arg)
{
    const struct pin_job *job = arg;
    char pins[LIMIT_PATH];
    if (job->pin)
        wal_pin(&job->paths);
    else
        (void)dir_remove(path_join(pins, job->paths.data, pin_directory), NULL);
}

static void on_job_done(void *arg)
{
    struct pin_job *job = arg;
    wal_pins_end(job->pins);
    free(job);
}

/* Whether a member of /sync does not stream, or lacks WAL from before `position`. */
static bool is_successor_behind(const struct view *view, lsn_t position)
{
    const struct names *standbys = &view->dcs.sync.standbys;
    for (size_t i = 0; i < standbys->n; i++) {
        const struct walsender *sender = view_walsender(view, standbys->name[i]);
        if (sender == NULL || !sender->streaming || sender->flush < position)
            return true;
    }
    return false;
}

/* A member of /sync can be promoted however long ago it last received WAL. It counts as cut off
 * until a probe shows that it has the position of an earlier one. */
static void track_successors(struct wal_pins *pins, const struct view *view, struct mono probed_at)
{
    if (view->pg.state != PG_UP || view->pg.in_recovery) {
        pins->cut_off = false;
        pins->mark = LSN_NONE;
    } else if (mono_diff(probed_at, pins->marked_at) >= CUT_OFF_MS) {
        pins->cut_off = is_successor_behind(view, pins->mark);
        pins->mark = view->pg.position;
        pins->marked_at = probed_at;
    } else {
        pins->cut_off |= is_successor_behind(view, LSN_NONE);
    }
}

void wal_pins_update(struct wal_pins *pins, struct loop *loop, const struct pg_paths *paths,
                     const struct view *view, struct mono probed_at, bool needs_space)
{
    track_successors(pins, view, probed_at);
    bool primary = view_is_primary(view);
    bool lease_low = lease_left_ms(&view->lease, view->now) <= view->policy.ttl_ms / 2;
    enum wal_risk risk = lease_low                       ? WAL_RISK_LEASE
                         : pins->cut_off && !needs_space ? WAL_RISK_STANDBY
                                                         : WAL_RISK_NONE;
    /* Until the guard and the server have responded, any data directory looks like a primary's. */
    bool observed = view->pg.state == PG_UP || view->lease.owns_key;
    bool pin = primary && observed && view->policy.use_rewind && risk > pins->pinned_for;
    bool healthy =
        view->pg.state == PG_UP && (primary ? risk == WAL_RISK_NONE : replay_streams(view));
    if (risk < pins->pinned_for) /* the next rise pins the newer segments too */
        pins->pinned_for = risk;
    if (view->pg.state == PG_DOWN) { /* a rewind may leave pins behind */
        pins->pinned_for = WAL_RISK_NONE;
        pins->dropped = false;
    }
    if (pins->work != NULL || !(pin || (healthy && !pins->dropped)))
        return;
    struct pin_job *job = mem_struct(struct pin_job);
    *job = (struct pin_job){ .pins = pins, .paths = *paths, .pin = pin };
    pins->pinned_for = pin ? risk : WAL_RISK_NONE;
    pins->dropped = !pin;
    pins->work = loop_work(loop, run_job, on_job_done, free, job);
}

void wal_pins_end(struct wal_pins *pins)
{
    pins->work = source_free(pins->work);
}
