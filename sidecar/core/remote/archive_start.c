#include "sidecar/core/remote/archive_start.h"

#include "sidecar/core/rejoin/admission.h"
#include "sidecar/core/remote/remote.h"

bool archive_start_applies(const struct view *view)
{
    bool has_choice = view->policy.remote_archive || view->memory.promotion.given_up != 0;
    return has_choice && remote_is_wal_source(view);
}

/* A demoted primary has no WAL past its checkpoint, and starts with restore_command. */
static bool is_stopped_standby(const struct view *view)
{
    const struct pg_view *pg = &view->pg;
    bool foreign = view->dcs.initialize != 0 && view->dcs.initialize != pg->system_id;
    bool usable = pg->dir == DATA_DIR_VALID && !pg->down.rewinding && !foreign;
    bool is_standby = !pg->down.was_primary || pg->in_backup;
    return !view->guard.tree_alive && usable && is_standby && !pg->held;
}

bool archive_start_asks(const struct view *view)
{
    return archive_start_applies(view) && is_stopped_standby(view) && !view->memory.archive_asked;
}

bool archive_start_bars(const struct branch_marks *branches, const struct timeline *history,
                        const struct timeline *backup, lsn_t position)
{
    bool lacks_backup = backup != NULL && timeline_comparable(history, backup) &&
                        !timeline_contains(history, backup, position);
    return lacks_backup || branch_marks_dismissal(branches, history, UINT64_MAX) != NULL;
}

bool archive_start_bars_here(const struct view *view, const struct timeline *history)
{
    const struct pg_view *pg = &view->pg;
    return archive_start_bars(&view->dcs.branches, history, pg->in_backup ? &pg->timeline : NULL,
                              pg->position);
}

/* It applies under another leader too, or that member would be held when it leads again. If a server
 * has that history, the comparison is with the server's. */
uint32_t archive_start_rejects(const struct view *view)
{
    const struct timeline *later = &view->pg.down.later_history;
    if (!view->policy.remote_archive || !is_stopped_standby(view) || view->pg.down.on_later_history)
        return 0;
    bool barred = archive_start_bars_here(view, later);
    bool passed = admission_history(view) == later && admission_holds(view);
    return barred || passed ? later->tli : 0;
}
