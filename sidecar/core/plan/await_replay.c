#include "sidecar/core/plan/await_replay.h"

#include <inttypes.h>

#include "sidecar/core/health/stall.h"

enum {
    BURST_BYTES = 8 << 20,    /* about 0.1 s of replay from a warm cache */
    BURST_MS = 2500,          /* the successor has an estimate by then */
    GUARD_RESERVE_MS = 10000, /* the guard keeps this much of its grace period, or half (G2) */
};

static bool primary_is_sound(const struct view *view)
{
    return view->pg.damage[0] == '\0' && !stall_leader_is_stalled(view);
}

bool handover_can_wait(const struct view *view)
{
    return view->dcs.failover.leader[0] != '\0' && primary_is_sound(view);
}

static int64_t published_replay_ms(const struct view *view, const char *name)
{
    const struct peer *peer = view_peer(view, name);
    return peer != NULL && peer->has_key ? peer->member.replay_ms : 0;
}

const char *await_replay_slowest(const struct view *view, const char *successor)
{
    for (size_t i = 0; i < view->dcs.n_peers; i++) {
        const struct peer *peer = &view->dcs.peers[i];
        if (view_peer_can_take_over(view, peer) &&
            peer->member.replay_ms > published_replay_ms(view, successor))
            successor = peer->member.name;
    }
    return successor;
}

/* Has the successor received much WAL, for which it may have no estimate yet? */
static bool has_received_burst(const struct view *view, const char *name)
{
    const struct walsender *sender = view_walsender(view, name);
    const struct peer *peer = view_peer(view, name);
    return sender != NULL && peer != NULL && !peer->member.replay_waits &&
           sender->replay != LSN_NONE && sender->replay + BURST_BYTES < sender->flush;
}

/* A sixth of the grace period, or of what an earlier delay has left of it. */
static int64_t limit_in_grace_period_ms(const struct view *view, struct mono since)
{
    int64_t left_ms = mono_diff(view->guard.stop_by, since);
    if (view->guard.stop_by.ms == 0)
        return BURST_MS / 10; /* the guard is about to report it */
    return (left_ms + (left_ms < GUARD_RESERVE_MS ? left_ms : GUARD_RESERVE_MS)) / 6;
}

static bool has_time_left(const struct view *view, struct mono since)
{
    const struct failover_request *request = &view->dcs.failover;
    /* A schedule expires after FAILOVER_LATE_MS. */
    bool brief = view_failover_due(view) && (request->accepts_delay || request->scheduled);
    int64_t waited_ms = mono_diff(view->now, since);
    return waited_ms < (brief ? REPLAY_FORCED_MS : AWAIT_REPLAY_MS) &&
           (!view->guard.stop_requested || waited_ms < limit_in_grace_period_ms(view, since));
}

static int64_t request_revision(const struct view *view)
{
    return view->dcs.failover.exists ? view->dcs.failover.mod_revision : 0;
}

static bool request_has_changed(const struct view *view)
{
    return !view_is_told_to_stop(view) &&
           (!view->dcs.failover.exists ||
            view->memory.replay_wait.request_revision != request_revision(view));
}

static bool may_refuse(const struct view *view)
{
    return !view_is_told_to_stop(view) && handover_can_wait(view) &&
           !view->dcs.failover.accepts_delay;
}

/* The estimate also grows while cheap WAL queues behind a costly burst, until replay is past that.
 * Only a request that can be refused waits to see, because a real overload lengthens the promotion. */
static int64_t patience_ms(const struct view *view)
{
    int64_t lowest_ms = view->memory.replay_wait.trend.lowest_ms;
    return REPLAY_PATIENCE_MS + (may_refuse(view) && lowest_ms <= AWAIT_REPLAY_MS ? lowest_ms : 0);
}

bool await_replay_is_useful(const struct view *view, const char *successor)
{
    const struct replay_wait_memory *wait = &view->memory.replay_wait;
    bool begun = wait->since.ms != 0;
    struct mono since = begun ? wait->since : view->now;
    bool planned = view_failover_due(view) ? handover_can_wait(view)
                                           : view_is_told_to_stop(view) && primary_is_sound(view);
    if (!planned || view->pg.state != PG_UP || !has_time_left(view, since) ||
        (begun && request_has_changed(view)))
        return false;
    if (published_replay_ms(view, successor) > 0)
        return replay_trend_is_falling(&wait->trend, view->now, patience_ms(view));
    return has_received_burst(view, successor) && mono_diff(view->now, since) < BURST_MS;
}

/* The memory outlasts the plan, so that an interruption extends no limit. */
void await_replay_update_memory(struct view *view, enum action running, const struct step *step)
{
    struct replay_wait_memory *wait = &view->memory.replay_wait;
    if (step == NULL || step->kind != STEP_AWAIT_REPLAY) {
        if (running == ACT_HANDOVER)
            wait->refusable = false;
        if (request_has_changed(view) || !view_is_primary(view))
            *wait = (struct replay_wait_memory){ .request_revision = 0 };
        return;
    }
    if (wait->since.ms == 0)
        *wait = (struct replay_wait_memory){ .since = view->now,
                                             .request_revision = request_revision(view) };
    wait->refusable = true;
    const struct peer *successor = view_peer(view, step->name);
    if (successor != NULL)
        replay_trend_update(&wait->trend, &successor->member, view->now);
}

bool await_replay_refuse(const struct view *view, struct decision *decision)
{
    const char *name = decision->peer;
    return view->memory.replay_wait.refusable && may_refuse(view) && !request_has_changed(view) &&
           published_replay_ms(view, name) > REPLAY_LONG_MS &&
           !await_replay_is_useful(view, name) &&
           set_decision(decision, ACT_CLEAR_FAILOVER,
                        "switchover is not possible: writes would stop for about %" PRId64
                        " s while %s replays its WAL. Repeat it under less load, or accept that "
                        "with \"switchover --accept-delay\" or \"failover\"",
                        published_replay_ms(view, name) / 1000, name);
}
