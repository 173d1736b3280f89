#include "sidecar/config/file_watch.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/mem.h"

/* Identifies the current version of each file. It changes when a file is modified or replaced. The
 * modification time would not do: tar and cp -p set it, and a new file can get the old inode. */
struct fingerprint {
    struct {
        dev_t dev;
        ino_t inode;
        off_t size;
        struct timespec changed;
    } file[FILE_WATCH_MAX];
};

struct scan {
    struct file_watch *watch; /* used only on the loop thread */
    char *paths[FILE_WATCH_MAX];
    struct fingerprint fingerprint;
};

struct file_watch {
    struct file_watch_spec spec;
    char *paths[FILE_WATCH_MAX];
    struct source *timer;
    struct source *work;
    bool known;
    struct fingerprint used; /* as last reported, or as first seen */
    struct fingerprint seen; /* from the last scan */
};

/* ---- in the thread pool ---- */

static void stat_files(void *arg)
{
    struct scan *scan = arg;
    for (size_t i = 0; i < FILE_WATCH_MAX && scan->paths[i] != NULL; i++) {
        struct stat status;
        if (stat(scan->paths[i], &status) != 0)
            continue;
        scan->fingerprint.file[i].dev = status.st_dev;
        scan->fingerprint.file[i].inode = status.st_ino;
        scan->fingerprint.file[i].size = status.st_size;
        scan->fingerprint.file[i].changed = status.st_ctim;
    }
}

static void scan_free(void *arg)
{
    struct scan *scan = arg;
    for (size_t i = 0; i < FILE_WATCH_MAX; i++)
        free(scan->paths[i]);
    free(scan);
}

/* ---- on the loop ---- */

static bool same_fingerprint(const struct fingerprint *a, const struct fingerprint *b)
{
    for (size_t i = 0; i < FILE_WATCH_MAX; i++)
        if (a->file[i].dev != b->file[i].dev || a->file[i].inode != b->file[i].inode ||
            a->file[i].size != b->file[i].size ||
            a->file[i].changed.tv_sec != b->file[i].changed.tv_sec ||
            a->file[i].changed.tv_nsec != b->file[i].changed.tv_nsec)
            return false;
    return true;
}

static void on_scan_done(void *arg)
{
    struct scan *scan = arg;
    struct file_watch *watch = scan->watch;
    watch->work = source_free(watch->work);
    source_arm_in(watch->timer, watch->spec.interval_ms);
    bool stable = watch->known && same_fingerprint(&scan->fingerprint, &watch->seen);
    bool changed =
        stable && (watch->spec.report_first || !same_fingerprint(&scan->fingerprint, &watch->used));
    watch->spec.report_first &= !changed;
    watch->seen = scan->fingerprint;
    if (!watch->known || changed)
        watch->used = scan->fingerprint;
    watch->known = true;
    scan_free(scan);
    if (changed)
        watch->spec.changed(watch->spec.arg);
}

static void on_timer(void *arg)
{
    struct file_watch *watch = arg;
    if (watch->work != NULL)
        return;
    struct scan *next = mem_struct(struct scan);
    next->watch = watch;
    for (size_t i = 0; i < FILE_WATCH_MAX; i++)
        next->paths[i] = mem_strdup(watch->paths[i]);
    watch->work = loop_work(watch->spec.loop, stat_files, on_scan_done, scan_free, next);
}

struct file_watch *file_watch_new(const struct file_watch_spec *spec)
{
    struct file_watch *watch = mem_struct(struct file_watch);
    watch->spec = *spec;
    watch->spec.paths = NULL;
    for (size_t i = 0; i < FILE_WATCH_MAX && spec->paths[i] != NULL; i++)
        watch->paths[i] = mem_strdup(spec->paths[i]);
    watch->timer = loop_timer(spec->loop, on_timer, watch);
    source_arm_in(watch->timer, 0);
    return watch;
}

struct file_watch *file_watch_free(struct file_watch *watch)
{
    if (watch == NULL)
        return NULL;
    source_free(watch->work);
    source_free(watch->timer);
    for (size_t i = 0; i < FILE_WATCH_MAX; i++)
        free(watch->paths[i]);
    free(watch);
    return NULL;
}
