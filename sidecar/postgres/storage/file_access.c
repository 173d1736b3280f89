#include "sidecar/postgres/storage/file_access.h"

#include <errno.h>
#include <fts.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clean.h"
#include "base/file.h"
#include "base/mem.h"
#include "sidecar/core/election/takeover.h"
#include "sidecar/postgres/storage/rewind_obstacles.h"

enum { PERIOD_MS = 10000, PERIOD_MS_PER_FILE = 5, PERIOD_MAX_MS = 3600000 };

struct search {
    struct upkeep *upkeep; /* not to be used in the worker thread */
    char directory[LIMIT_PATH];
    char first[LIMIT_PATH];
    int64_t files, found;
};

/* Only the links that PostgreSQL's programs follow. */
static bool leads_to_data(const FTSENT *entry)
{
    return (entry->fts_level == 1 && text_equal(entry->fts_name, "pg_wal")) ||
           (entry->fts_level == 2 && text_equal(entry->fts_parent->fts_name, "pg_tblspc"));
}

static bool is_denied(const char *path, int mode)
{
    return access(path, mode) != 0 && errno == EACCES;
}

/* Outside PostgreSQL's directories, a rewind copes with whatever it can read and move aside. */
static bool is_obstacle(const FTSENT *entry)
{
    const FTSENT *top = entry;
    while (top->fts_level > 1)
        top = top->fts_parent;
    bool directory = entry->fts_info == FTS_D;
    bool written =
        is_postgres_directory(top->fts_name) || (directory && entry->fts_statp->st_uid != getuid());
    return is_denied(entry->fts_path, R_OK | (directory ? X_OK : 0) | (written ? W_OK : 0));
}

static void search_files(void *arg)
{
    struct search *search = arg;
    char *const roots[] = { search->directory, NULL };
    FTS *tree = fts_open(roots, FTS_PHYSICAL | FTS_COMFOLLOW | FTS_NOCHDIR, NULL);
    if (tree == NULL)
        return;
    for (FTSENT *entry; (entry = fts_read(tree)) != NULL; search->files++) {
        if (entry->fts_info == FTS_SL && leads_to_data(entry))
            (void)fts_set(tree, entry, FTS_FOLLOW);
        if ((entry->fts_info != FTS_F && entry->fts_info != FTS_D) || !is_obstacle(entry))
            continue;
        if (search->found++ == 0)
            (void)text_copy(search->first, sizeof(search->first), entry->fts_path);
        (void)fts_set(tree, entry, FTS_SKIP);
    }
    (void)fts_close(tree);
}

static void on_searched(void *arg)
{
    auto_free struct search *search = arg;
    struct upkeep *upkeep = search->upkeep;
    int64_t period_ms = PERIOD_MS + search->files * PERIOD_MS_PER_FILE;
    upkeep->work = source_free(upkeep->work);
    upkeep_schedule_in(upkeep, period_ms < PERIOD_MAX_MS ? period_ms : PERIOD_MAX_MS);
    if (search->found == 0)
        alarm_clear(upkeep->server->alarms, ALARM_FILE_INACCESSIBLE);
    else
        alarm_raise(
            upkeep->server->alarms, ALARM_FILE_INACCESSIBLE,
            "PostgreSQL's user cannot read or write %.500s (1 of %lld), so a rewind, clone or "
            "backup can fail. Move it out of the data directory, or change its owner and mode",
            search->first, (long long)search->found);
}

void file_access_update(struct upkeep *upkeep, const struct view *view)
{
    bool wanted = upkeep->server->state == PG_UP ||
                  alarm_active(upkeep->server->alarms, ALARM_FILE_INACCESSIBLE);
    if (!wanted || takeover_phase(view) == TAKEOVER_PROMOTING || !upkeep_is_due(upkeep, view->now))
        return;
    struct search *search = mem_struct(struct search);
    search->upkeep = upkeep;
    (void)text_copy(search->directory, sizeof(search->directory), upkeep->server->paths.data);
    upkeep->work = loop_work(upkeep->server->loop, search_files, on_searched, free, search);
}
