#include "sidecar/core/health/replay_stall.h"

#include "base/text.h"
#include "sidecar/core/rejoin/admission.h"
#include "sidecar/core/rejoin/history.h"
#include "sidecar/core/remote/remote.h"
#include "sidecar/core/view/cluster_kind.h"

enum {
    STALL_MS = 15000,
    NO_WAL_MS = 10000,     /* without WAL; a stall if the leader is then seen alive */
    LONG_STALL_MS = 60000, /* for queries that block replay, and for an archive to deliver */
    ARCHIVE_LAG_BYTES = 64 << 20,
};

bool standby_streams_steadily(const struct view *view)
{
    return view->pg.standby.streaming && !view->pg.standby.starved;
}

/* ---- observing ---- */

static void restart_stall_timer(struct replay_memory *memory, const struct view *view)
{
    memory->seen = view->pg.standby.replayed;
    memory->since = view->now;
    memory->has_record = memory->overdue = false;
}

static void forget_stall(struct replay_memory *memory, const struct view *view)
{
    *memory = (struct replay_memory){ .stall = REPLAY_STALL_NONE };
    restart_stall_timer(memory, view);
}

/* Has the leader renewed its lease or written WAL since this standby's wait for WAL became too
 * long? Its keys alone prove nothing, because they outlive a lost leader by up to ttl. */
static bool leader_alive_during_stall(struct replay_memory *memory, const struct view *view)
{
    if (!memory->overdue) {
        memory->overdue = true;
        memory->renewal = view->dcs.renewed_mod_revision;
        memory->optime = view->dcs.optime;
    }
    return memory->renewal != view->dcs.renewed_mod_revision || memory->optime != view->dcs.optime;
}

static bool wal_is_overdue(struct replay_memory *memory, const struct view *view, int64_t for_ms)
{
    const struct pg_view *pg = &view->pg;
    if (is_running_standby_leader(view))
        return view->policy.remote_streams && for_ms >= STALL_MS;
    /* A member that is ahead of the standby leader is not stalled. It must keep publishing its
     * position, so that the leader's promotion waits for it. */
    if (!cluster_kind(view)->leader_is_primary && pg->position > view->dcs.optime)
        return false;
    if (view->tags.nostream)
        return view->dcs.optime > pg->standby.replayed + ARCHIVE_LAG_BYTES &&
               for_ms >= LONG_STALL_MS;
    return for_ms >= NO_WAL_MS && leader_alive_during_stall(memory, view);
}

/* One record can take minutes, for example if it copies a database. */
static bool startup_is_active(const struct view *view)
{
    struct mono active_at = view->pg.stall.startup_active_at;
    return active_at.ms != 0 && mono_diff(view->now, active_at) < STALL_MS;
}

/* Returns the kind of stall, if any, of a standby whose replay has not moved for `for_ms`. */
static enum replay_stall classify_stall(struct replay_memory *memory, const struct view *view,
                                        int64_t for_ms)
{
    const struct pg_view *pg = &view->pg;
    if (pg->standby.replay_wait == REPLAY_PAUSED)
        return for_ms >= STALL_MS && !pg->standby.needs_higher_limits ? REPLAY_STALL_HELD
                                                                      : REPLAY_STALL_NONE;
    if (pg->standby.replay_wait == REPLAY_BLOCKED)
        return for_ms >= LONG_STALL_MS ? REPLAY_STALL_HELD : REPLAY_STALL_NONE;
    if (memory->has_record && !pg->standby.starved && pg->standby.replay_wait != REPLAY_RESTORING)
        return for_ms >= STALL_MS && !startup_is_active(view) ? REPLAY_STALL_HUNG
                                                              : REPLAY_STALL_NONE;
    bool has_source = view_leader_is_primary(view) || is_running_standby_leader(view);
    if (has_source && !standby_streams_steadily(view))
        return wal_is_overdue(memory, view, for_ms) ? REPLAY_STALL_NO_WAL : REPLAY_STALL_NONE;
    if (!memory->has_record)
        restart_stall_timer(memory, view);
    return REPLAY_STALL_NONE;
}

/* Is this standby stalled although it is not merely cut off? True if replay rejects local WAL, the
 * upstream has less WAL, or the upstream accepts the standby and still nothing is replayed. A
 * cut-off standby has intact WAL, and is judged by maximum_lag_on_failover instead. */
static bool is_stalled_despite_available_wal(const struct replay_memory *memory,
                                             const struct view *view)
{
    const struct pg_view *pg = &view->pg;
    if (!view_other_leads(view))
        return false;
    if (pg->standby.upstream_check == UPSTREAM_BEHIND)
        return true;
    return pg->standby.replay_wait != REPLAY_RESTORING &&
           (memory->has_record || pg->standby.upstream_check == UPSTREAM_SERVES);
}

/* Is replay seen to work again? The loss of the leader alone does not end a stall. A diverged
 * member leads only on request, and a promotion then makes its timeline the cluster's. */
static bool replay_has_resumed(const struct replay_memory *memory, const struct view *view)
{
    const struct pg_view *pg = &view->pg;
    if (memory->stall == REPLAY_STALL_DIVERGED)
        return is_running_standby_leader(view)
                   ? pg->standby.replayed != memory->stalled_at || standby_streams_steadily(view) ||
                         view->policy.promoting
                   : view_leader_is_primary(view) && history_of_leader(view) != NULL;
    if (memory->stall == REPLAY_STALL_HELD)
        return pg->standby.needs_higher_limits || (pg->standby.replay_wait != REPLAY_PAUSED &&
                                                   pg->standby.replay_wait != REPLAY_BLOCKED);
    if (memory->stall == REPLAY_STALL_HUNG && startup_is_active(view))
        return true;
    return pg->standby.replayed > memory->stalled_at ||
           (standby_streams_steadily(view) && !memory->has_record);
}

/* A standby leader may be the one that has diverged (I2). An earlier proof stands. */
static bool divergence_is_disputed(const struct replay_memory *memory, const struct view *view)
{
    bool proven =
        memory->left_behind || (memory->stall == REPLAY_STALL_DIVERGED && !memory->disputed);
    return !proven && !history_of_leader_is_confirmed(view) &&
           view_peer(view, view->dcs.leader)->member.role == MEMBER_ROLE_STANDBY_LEADER;
}

static void update_stall_of_running_standby(struct replay_memory *memory, const struct view *view)
{
    const struct pg_view *pg = &view->pg;
    bool trusts_leader = view_leader_is_primary(view) && view->dcs.same_cluster;
    if (trusts_leader && history_has_diverged(view, HISTORY_OF_LEADER)) {
        if (memory->stall != REPLAY_STALL_DIVERGED)
            restart_stall_timer(memory, view);
        memory->disputed = divergence_is_disputed(memory, view);
        memory->stall = REPLAY_STALL_DIVERGED;
        memory->stalled_at = pg->standby.replayed;
        return;
    }
    if (pg->standby.replayed != memory->seen || memory->since.ms == 0)
        restart_stall_timer(memory, view);
    if (!memory->has_record && pg->position > pg->standby.replayed &&
        lsn_ends_record(pg->position)) {
        memory->has_record = true;
        if (standby_streams_steadily(view))
            memory->since = view->now;
    }
    if (pg->standby.replay_wait == REPLAY_DELAYED ||
        (memory->stall != REPLAY_STALL_NONE && replay_has_resumed(memory, view))) {
        forget_stall(memory, view);
        return;
    }
    if (memory->stall == REPLAY_STALL_DIVERGED)
        return;
    /* Once the upstream accepts this standby again, the WAL receiver needs time to reconnect. */
    if (memory->stall == REPLAY_STALL_NO_WAL && pg->standby.upstream_check == UPSTREAM_REFUSES &&
        !memory->has_record)
        restart_stall_timer(memory, view);
    enum replay_stall stall = classify_stall(memory, view, mono_diff(view->now, memory->since));
    if (stall == REPLAY_STALL_NONE)
        return;
    memory->stall = stall;
    memory->stalled_at = pg->standby.replayed;
    if (stall != REPLAY_STALL_NO_WAL)
        return;
    memory->left_behind |= is_stalled_despite_available_wal(memory, view);
}

void replay_update_stall(struct view *view)
{
    struct replay_memory *memory = &view->memory.replay;
    const struct pg_view *pg = &view->pg;
    if (pg->state != PG_UP)
        restart_stall_timer(memory, view);
    else if (!pg->in_recovery)
        forget_stall(memory, view);
    else if (pg->standby.replayed != LSN_NONE)
        update_stall_of_running_standby(memory, view);
}

/* ---- consequences ---- */

bool replay_is_broken(const struct view *view)
{
    return view->memory.replay.stall != REPLAY_STALL_NONE &&
           view->memory.replay.stall != REPLAY_STALL_HELD;
}

/* Unless its replay hangs, a member of /sync stays eligible: it has every acknowledged commit. */
bool replay_blocks_promotion(const struct view *view)
{
    const struct replay_memory *memory = &view->memory.replay;
    if (memory->stall == REPLAY_STALL_HUNG)
        return true;
    return (memory->stall == REPLAY_STALL_DIVERGED || memory->left_behind) &&
           !sync_lists_member(&view->dcs.sync, view->self);
}

/* Is the leader running and not stalled? A stalled one sends no WAL and needs a failover (H1). */
static bool leader_can_send(const struct view *view)
{
    return view_leader_is_primary(view) && !view_peer(view, view->dcs.leader)->member.stalled;
}

bool replay_blocks_handover(const struct view *view)
{
    return replay_blocks_promotion(view) || (replay_is_broken(view) && leader_can_send(view) &&
                                             !sync_lists_member(&view->dcs.sync, view->self));
}

void replay_adjust_published_lsns(const struct view *view, struct member *member)
{
    enum replay_stall stall = view->memory.replay.stall;
    if (stall == REPLAY_STALL_NONE || member->role != MEMBER_ROLE_REPLICA)
        return;
    /* A failover compares the candidates' true positions. */
    if (stall == REPLAY_STALL_NO_WAL && !view->memory.replay.left_behind &&
        !view_leader_is_primary(view))
        return;
    if (stall == REPLAY_STALL_DIVERGED || member->replay_lsn >= view->dcs.optime)
        member->replay_lsn = LSN_NONE;
    member->xlog_location = member->replay_lsn;
    if (stall == REPLAY_STALL_DIVERGED || stall == REPLAY_STALL_NO_WAL) {
        member->receive_lsn = member->replay_lsn;
        member->has_receive_lsn = member->receive_lsn != LSN_NONE;
        member->streaming = false;
    }
}

#define NO_WAL_DELIVERED                                                                           \
    "replay has stopped at %s because %s delivers no WAL; see the server log for the cause"

#define WAL_REJECTED                                                                                \
    "replay has stopped at %s although %s accepts this standby: the WAL there is missing, damaged " \
    "or differs (see the server log). "

/* A standby that restores the segment of a fork can send an outdated file in its place. PostgreSQL
 * asks for WAL that it has received only after a restart. */
static bool streams_from_standby(const struct view *view)
{
    return !cluster_kind(view)->leader_is_primary ||
           !text_equal(view->pg.standby.upstream, view->dcs.leader);
}

/* A clone is not suggested at first: a WAL receiver needs 20 s for each host that is down. */
static void raise_no_wal_alarm(struct alarms *alarms, const struct view *view, const char *at)
{
    const struct pg_view *pg = &view->pg;
    const char *upstream =
        is_remote_primary_name(pg->standby.upstream) ? "the remote primary" : pg->standby.upstream;
    bool restores = view->tags.nostream || pg->standby.replay_wait == REPLAY_RESTORING;
    const char *source = restores ? "restore_command" : "streaming";
    bool serves = pg->standby.upstream_check == UPSTREAM_SERVES;
    bool lasts = mono_diff(view->now, view->memory.replay.since) >= LONG_STALL_MS;
    if (pg->standby.upstream_check == UPSTREAM_REFUSES)
        alarm_raise(alarms, ALARM_REPLAY_STALLED,
                    "cannot stream from %s: %s. Correct that; streaming then resumes by itself",
                    upstream, pg->standby.upstream_fault);
    else if (pg->standby.upstream_check == UPSTREAM_BEHIND)
        alarm_raise(alarms, ALARM_REPLAY_STALLED,
                    "replay has stopped at %s, and %s has less WAL than that on the same timeline. "
                    "Save what you need from this member, then run \"pgvigilctl reinit %s\"",
                    at, upstream, view->self);
    else if (alarm_active(alarms, ALARM_DISK_LOW)) /* it looks the same as damaged WAL */
        alarm_raise(
            alarms, ALARM_REPLAY_STALLED,
            "replay has stopped at %s, and this member's volume is full or nearly so. Enlarge "
            "it or free space, but never in pg_wal. If replay does not resume then, see the server log",
            at);
    else if (serves && view->memory.replay.left_behind && streams_from_standby(view))
        alarm_raise(alarms, ALARM_REPLAY_STALLED,
                    WAL_REJECTED "Run \"pgvigilctl restart %s\", which fetches it again. If replay "
                                 "stays there, run \"pgvigilctl reinit %s\"",
                    at, upstream, view->self, view->self);
    else if (serves &&
             (view->memory.replay.left_behind || (is_running_standby_leader(view) && lasts)))
        alarm_raise(alarms, ALARM_REPLAY_STALLED, WAL_REJECTED "Run \"pgvigilctl reinit %s\"", at,
                    upstream, view->self);
    else if (!lasts)
        alarm_raise(alarms, ALARM_REPLAY_STALLED, NO_WAL_DELIVERED, at, source);
    else
        alarm_raise(alarms, ALARM_REPLAY_STALLED,
                    NO_WAL_DELIVERED ". If the WAL is lost, run \"pgvigilctl reinit %s\"", at,
                    source, view->self);
}

static void raise_stall_alarm(struct alarms *alarms, const struct view *view,
                              const struct decision *decision)
{
    const struct replay_memory *memory = &view->memory.replay;
    char at[LSN_TEXT_MAX];
    lsn_format(view->pg.standby.replayed, at);
    /* A standby leader's rewind waits for each host of the remote that is down, and needs no clone. */
    bool rewinds = memory->stall == REPLAY_STALL_NO_WAL && decision->action == ACT_REWIND;
    enum replay_stall stall = rewinds ? REPLAY_STALL_DIVERGED : memory->stall;
    switch (stall) { /* coverage: there is no other value */
    case REPLAY_STALL_NONE:
        break;
    case REPLAY_STALL_HELD:
        alarm_raise(alarms, ALARM_REPLAY_STALLED, "replay at %s is %s", at,
                    view->pg.standby.replay_wait == REPLAY_PAUSED
                        ? "paused; run SELECT pg_wal_replay_resume() on this member"
                        : "blocked by a query on this member; end its session with "
                          "pg_terminate_backend(), or lower "
                          "max_standby_streaming_delay");
        break;
    case REPLAY_STALL_HUNG:
        alarm_raise(alarms, ALARM_REPLAY_STALLED,
                    "the startup process does not replay the WAL that follows %s; check this "
                    "member's disk, then run \"pgvigilctl restart %s\"",
                    at, view->self);
        break;
    case REPLAY_STALL_NO_WAL:
        if (view->policy.pause && admission_of(view) == ADMISSION_UNCHECKED)
            alarm_raise(alarms, ALARM_REPLAY_STALLED, "%s",
                        decision->reason); /* it needs no clone */
        else
            raise_no_wal_alarm(alarms, view, at);
        break;
    case REPLAY_STALL_DIVERGED:
        if (mono_diff(view->now, memory->since) >= STALL_MS)
            alarm_raise(alarms, ALARM_REPLAY_STALLED,
                        "this member's timeline has diverged from the cluster's, and it has not "
                        "been rewound: %s",
                        decision->reason);
        break;
    }
}

void replay_raise_alarm(struct alarms *alarms, const struct view *view,
                        const struct decision *decision)
{
    const struct pg_view *pg = &view->pg;
    if (decision->needs_reinit || !pg->in_recovery)
        return;
    if (decision->needs_restart)
        alarm_raise(alarms, ALARM_REPLAY_STALLED, "%s", decision->reason);
    else if (view->guard.tree_alive && admission_of(view) == ADMISSION_DELAYED)
        alarm_raise(
            alarms, ALARM_REPLAY_STALLED,
            "this delayed standby has WAL that a failover has discarded. It receives nothing "
            "until it has replayed its backlog, and is then repaired. To give up the backlog "
            "now, set recovery_min_apply_delay to 0 and reload, or run \"pgvigilctl reinit %s\"",
            view->self);
    else if (pg->state == PG_UP)
        raise_stall_alarm(alarms, view, decision);
    else if (pg->state == PG_STARTING && pg->standby.upstream_check == UPSTREAM_REFUSES &&
             view_leader_is_primary(view) && mono_diff(view->now, pg->state_since) >= STALL_MS)
        raise_no_wal_alarm(alarms, view, "");
}
