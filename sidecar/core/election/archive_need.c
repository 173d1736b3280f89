#include "sidecar/core/election/archive_need.h"

#include "sidecar/core/election/basis.h"
#include "sidecar/core/election/takeover.h"
#include "sidecar/core/rejoin/history.h"
#include "sidecar/core/view/cluster_kind.h"

enum { RESTORE_TIMEOUT_MS = 10000 };

/* A manual failover waits for an archive that is slow, and gives up one that cannot be read. */
static bool archive_is_given_up(const struct view *view)
{
    return view->requests.accept_loss ||
           (view->pg.standby.archive_fatal && takeover_accepts_loss(view));
}

bool archive_need_exists(const struct view *view)
{
    bool races = view->dcs.loaded && !view->dcs.leader_exists && view_standby_is_running(view);
    return (view->lease.owns_key || races) && view_needs_promotion(view) &&
           !archive_is_given_up(view) && !basis_has_all_commits(view);
}

static bool is_behind(const struct view *view)
{
    return view_own_position_in_history(view) < view->dcs.optime;
}

static bool lacks_latest_timeline(const struct view *view)
{
    return !view->pg.held && is_behind(view) &&
           history_own_latest_timeline(&view->pg) < history_latest_timeline(&view->dcs);
}

/* standby.archive may predate the reload that has enabled the repository, so the step asks. */
bool archive_need_is_readable(const struct view *view)
{
    const struct pg_view *pg = &view->pg;
    bool may_have_archive = pg->standby.archive || pg->standby.archive_skipped || pg->repository ||
                            lacks_latest_timeline(view);
    return may_have_archive && !view_standby_is_closed(view) && archive_need_exists(view);
}

bool archive_need_has_later_timeline(const struct view *view)
{
    return lacks_latest_timeline(view) && archive_need_is_readable(view);
}

bool archive_need_is_unmet(const struct view *view)
{
    return view->pg.standby.archive_skipped && archive_need_exists(view);
}

bool archive_need_replay_stands(const struct view *view)
{
    enum replay_wait wait = view->pg.standby.replay_wait;
    return wait == REPLAY_PAUSED || wait == REPLAY_DELAYED;
}

bool archive_need_blocks_promotion(const struct view *view)
{
    return view->pg.standby.archive_fatal && archive_need_exists(view);
}

bool archive_need_allows_bypass(const struct view *view)
{
    if (archive_need_exists(view)) /* the archive may have commits that must not be skipped (I2) */
        return false;
    if (view->lease.owns_key && cluster_kind(view)->leader_is_primary)
        return view->pg.standby.restore_stalled_ms > view->policy.ttl_ms / 3;
    return view->pg.standby.restore_stalled_ms > RESTORE_TIMEOUT_MS && !view->policy.pause &&
           !view->tags.nostream;
}

bool archive_need_decide_enable(const struct view *view, struct decision *decision)
{
    const struct pg_view *pg = &view->pg;
    if (!view_standby_is_running(view) || !archive_need_is_unmet(view) ||
        (pg->standby.archive_fatal && !pg->pending_reload))
        return false;
    return set_decision(
        decision, view->pg.pending_reload ? ACT_RELOAD : ACT_WAIT,
        "enabling restore_command, because the archive may have commits that this member "
        "lacks");
}
