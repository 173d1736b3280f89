#include "sidecar/postgres/upgrade/sweep.h"

#include <stdlib.h>

#include "base/clean.h"
#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "cluster/restored.h"
#include "postgres/carry.h"
#include "sidecar/core/upgrade/upgrade.h"
#include "sidecar/postgres/upgrade/files.h"

enum { INTERVAL_MS = 500, RETRY_MS = 30000, OBSTACLE_MS = 30000 };

struct job {
    struct upgrade_sweep *sweep;
    struct pg_paths paths;
    struct upgrade_files files;
    bool removes;
    int64_t finished; /* as in struct last_restore */
    bool never_restored;
    enum upgrade_finding obstacle;
    struct err err;
};

static void sweep_files(void *arg)
{
    struct job *job = arg;
    char mark[LIMIT_PATH];
    if (job->removes)
        (void)upgrade_files_remove(&job->paths, job->files.stage, &job->err);
    if (job->finished != 0)
        (void)upgrade_files_remove_abandoned(&job->paths, job->finished, &job->err);
    (void)upgrade_files_mark_abandoned(&job->paths, &job->err);
    /* A kept directory has become a new cluster's data, whose backups must not have the mark. */
    if (job->never_restored && file_exists(path_join(mark, job->paths.data, ABANDONED_FILE)))
        (void)file_remove(mark, &job->err);
    job->files = upgrade_files_read(&job->paths);
    job->obstacle = upgrade_files_obstacle(&job->paths);
    if (job->obstacle == UPGRADE_FOUND_NOTHING && carry_check(job->paths.data, NULL) != ERR_OK)
        job->obstacle = UPGRADE_FOUND_UNREADABLE;
}

static void on_swept(void *arg)
{
    auto_free struct job *job = arg;
    struct upkeep *upkeep = &job->sweep->upkeep;
    upkeep->work = source_free(upkeep->work);
    job->sweep->files = job->files;
    job->sweep->obstacle = job->obstacle;
    if (job->err.code != ERR_OK)
        job->sweep->revision = 0;
    upkeep_schedule_in(upkeep, job->err.code == ERR_OK ? INTERVAL_MS : RETRY_MS);
    if (job->err.code != ERR_OK)
        log_warn("clean-up: %s; retrying", job->err.text);
    else if (job->removes)
        log_info("clean-up: removed %s.upgrade", job->paths.data);
    pg_server_changed(upkeep->server);
}

void upgrade_sweep_update(struct upgrade_sweep *sweep, const struct scan_result *found,
                          struct view *view)
{
    struct upkeep *upkeep = &sweep->upkeep;
    if (view->pg.state == PG_DOWN)
        sweep->files = found->dir.upgrade;
    view->upgrade.files = sweep->files;
    view->upgrade.restore_obstacle = sweep->obstacle;
    bool needed = sweep->files.stage != STAGE_NONE || sweep->files.abandoned_by != 0 ||
                  sweep->revision != view->dcs.upgrade.mod_revision ||
                  (view->pg.repository && !mono_before(view->now, sweep->obstacle_due));
    if (!needed || view->pg.state != PG_UP || view->memory.upgrade.running ||
        tools_busy(upkeep->server->tools) || !upkeep_is_due(upkeep, view->now))
        return;
    struct job *job = mem_struct(struct job);
    *job = (struct job){ sweep, upkeep->server->paths, sweep->files,
                         upgrade_files_are_obsolete(view), view->dcs.upgrade.restored.finished };
    job->never_restored = view->dcs.initialize != 0 && view->dcs.upgrade.restored.id == 0;
    sweep->revision = view->dcs.upgrade.mod_revision;
    sweep->obstacle_due = mono_add(view->now, OBSTACLE_MS);
    upkeep->work = loop_work(upkeep->server->loop, sweep_files, on_swept, free, job);
}
