#include "sidecar/core/rejoin/rejoin.h"

#include <string.h>

#include "sidecar/core/rejoin/history.h"
#include "sidecar/core/view/cluster_kind.h"

/* For about as long, the former primary's slot keeps segments from being recycled anyway. */
enum { RETURN_MS = 30 * 60 * 1000 };

bool rejoin_follows_crash(const struct view *view)
{
    const struct pg_view *pg = &view->pg;
    bool clean = pg->down.clean_stop || pg->primary.shutdown_at != LSN_NONE ||
                 (pg->dir == DATA_DIR_UNKNOWN && pg->down.stopped_as_asked);
    return cluster_kind(view)->leader_is_primary && !pg->in_recovery && !clean;
}

/* In a pause, an administrator may start the server at any moment. After an unfinished start or
 * recovery, the unsent WAL may be the cause, and would keep the successor down too. */
bool rejoin_offers_wal(const struct view *view)
{
    bool intact = view->pg.dir == DATA_DIR_VALID || view->pg.dir == DATA_DIR_UNKNOWN;
    bool wal_is_suspect = view->pg.start_failures > 0 || view->pg.recovery_failed;
    return rejoin_follows_crash(view) && !view->policy.pause && intact && !wal_is_suspect;
}

bool rejoin_fetches_wal(const struct view *view)
{
    const struct lease_holder *former = &view->dcs.holder;
    bool offered =
        former->released && former->wal_token[0] != '\0' && view_peer(view, former->name) != NULL;
    bool succeeds = view->pg.state == PG_UP && view_needs_promotion(view);
    return offered && succeeds && !view->policy.pause;
}

/* A standby that is cascading or reads only the archive has no WAL sender here. */
static bool has_rejoined(const struct view *view, const char *name)
{
    const struct walsender *sender = view_walsender(view, name);
    const struct peer *peer = view_peer(view, name);
    if (sender != NULL && sender->streaming)
        return true;
    bool replica =
        peer != NULL && peer->member.role == MEMBER_ROLE_REPLICA && view_peer_is_running(peer);
    return view_is_primary(view) && replica && peer->member.timeline == view->pg.timeline.tli;
}

bool rejoin_may_aim_at_skipped_timeline(const struct view *view)
{
    const struct pg_view *pg = &view->pg;
    const struct timeline *leader = history_of_leader(view);
    bool refuses = pg->standby.starved && pg->standby.upstream_check == UPSTREAM_SERVES;
    if (!refuses || pg->held || !view_leader_is_primary(view) || leader == NULL)
        return false;
    return timeline_next_skipped(leader, pg->timeline.tli) != 0 &&
           history_compare(view, HISTORY_OF_LEADER) == HISTORY_SAME;
}

void rejoin_update_memory(struct view *view)
{
    const struct lease_holder *former = &view->dcs.holder;
    char *rewinder = view->memory.rewinder;
    if (!view->dcs.loaded || !view->dcs.reachable)
        view->memory.dcs_away_at = view->now;
    if (view_other_leads(view) || has_rejoined(view, rewinder)) {
        rewinder[0] = '\0';
    } else if (!view->dcs.leader_exists && !view->lease.owns_key &&
               strcmp(former->name, view->self) != 0) {
        copy_member_name(rewinder, !former->released || former->crashed ? former->name : "");
    }
}

bool rejoin_suspends_recycling(const struct view *view)
{
    const struct memory *memory = &view->memory;
    bool awaits_rewind = memory->rewinder[0] != '\0' && view->policy.use_rewind;
    bool promoted_lately =
        memory->promoted_at.ms != 0 && mono_diff(view->now, memory->promoted_at) < RETURN_MS;
    return view_is_primary(view) && awaits_rewind && promoted_lately;
}
