#include "sidecar/core/plan/await_replay.h"

#include <inttypes.h>

#include "base/text.h"
#include "sidecar/core/health/stall.h"

enum {
    UNKNOWN_GRACE_MS = 250,   /* the guard is about to report its grace period */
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

/* A sixth of the grace period, or of what an earlier delay has left of it. */
static int64_t limit_in_grace_period_ms(const struct view *view, struct mono since)
{
    int64_t left_ms = mono_diff(view->guard.stop_by, since);
    if (view->guard.stop_by.ms == 0)
        return UNKNOWN_GRACE_MS;
    return (left_ms + (left_ms < GUARD_RESERVE_MS ? left_ms : GUARD_RESERVE_MS)) / 6;
}

static bool has_time_left(const struct view *view, struct mono since)
{
    const struct failover_request *request = &view->dcs.failover;
    /* A schedule expires after FAILOVER_LATE_MS. */
    bool brief =
        view_failover_due(view) && (request->accepts_delay || request->scheduled_at_ms != 0);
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

bool await_replay_is_due(const struct view *view)
{
    const struct replay_wait_memory *wait = &view->memory.replay_wait;
    bool planned = view_failover_due(view) ? handover_can_wait(view)
                                           : view_is_told_to_stop(view) && primary_is_sound(view);
    if (!planned || view->pg.state != PG_UP)
        return false;
    if (wait->stage == REPLAY_WAIT_NONE)
        return has_time_left(view, view->now);
    return wait->stage == REPLAY_WAIT_RUNNING && has_time_left(view, wait->since) &&
           !request_has_changed(view);
}

bool await_replay_is_brief(const struct view *view)
{
    return mono_diff(view->now, view->memory.replay_wait.since) < REPLAY_SHORT_MS &&
           !request_has_changed(view);
}

/* --- the rounds --- */

static lsn_t later(lsn_t a, lsn_t b)
{
    return a > b ? a : b;
}

/* A standby reports its replay to the primary only when it has a reason to reply, so it is asked
 * too. The goal can lie inside a record, whose end an open transaction has not flushed. */
static lsn_t remainder_of(const struct view *view, const struct peer *peer, lsn_t goal)
{
    const struct walsender *sender = view_walsender(view, peer->member.name);
    bool streams = sender != NULL || peer->member.streaming;
    if (!peer->has_key || peer->member.state != MEMBER_RUNNING || !streams ||
        peer->member.replay_waits || (peer->answered && peer->awaits_wal && peer->position >= goal))
        return 0;
    lsn_t replayed = later(peer->member.replay_lsn, sender != NULL ? sender->replay : LSN_NONE);
    replayed = later(replayed, peer->answered ? peer->replayed : LSN_NONE);
    return goal > replayed ? goal - replayed : 0;
}

/* A stop names no successor, so it waits for all that may win the leader race. */
static lsn_t remainder_of_round(const struct view *view, const char *successor, lsn_t goal)
{
    lsn_t sum = 0;
    for (size_t i = 0; i < view->dcs.n_peers; i++) {
        const struct peer *peer = &view->dcs.peers[i];
        bool silent = peer->asked && !peer->answered;
        if (successor[0] != '\0' ? text_equal(peer->member.name, successor)
                                 : view_peer_can_take_over(view, peer) && !silent)
            sum += remainder_of(view, peer, goal);
    }
    return sum;
}

static void begin_round(struct replay_round *round, lsn_t goal, struct mono now)
{
    int64_t previous_ms = round->began.ms != 0 ? mono_diff(now, round->began) : INT64_MAX;
    round->goal = goal;
    round->began = now;
    round->previous_ms = previous_ms;
    round->lowest = UINT64_MAX;
}

/* A round's remainder also falls while clients write faster than the successor replays. */
static bool backlog_shrinks(const struct view *view, const char *successor,
                            struct replay_round *round)
{
    lsn_t backlog = remainder_of_round(view, successor, later(view->pg.position, round->goal));
    if (round->backlog_fell_at.ms == 0 || backlog < round->least_backlog) {
        round->least_backlog = backlog;
        round->backlog_fell_at = view->now;
    }
    return mono_diff(view->now, round->backlog_fell_at) < REPLAY_PATIENCE_MS;
}

/* What a round leaves to replay was written during it. So a short one is the last, and one that is no
 * shorter than the one before shows that replay does not gain on the clients. */
static enum replay_wait_stage advance_round(const struct view *view, const char *successor,
                                            struct replay_round *round)
{
    lsn_t remainder = remainder_of_round(view, successor, round->goal);
    int64_t took_ms = mono_diff(view->now, round->began);
    if (remainder < round->lowest) {
        round->lowest = remainder;
        round->fell_at = view->now;
    }
    /* This handover will happen anyway, and each second of waiting would lengthen its outage. */
    if (!backlog_shrinks(view, successor, round) && remainder > 0 && !may_refuse(view))
        return REPLAY_WAIT_GIVEN_UP;
    if (remainder > 0)
        return mono_diff(view->now, round->fell_at) < REPLAY_PATIENCE_MS ? REPLAY_WAIT_RUNNING
                                                                         : REPLAY_WAIT_GIVEN_UP;
    if (took_ms < REPLAY_SHORT_MS)
        return REPLAY_WAIT_PASSED;
    if (took_ms >= round->previous_ms && took_ms > REPLAY_LONG_MS)
        return REPLAY_WAIT_GIVEN_UP;
    if (took_ms >= round->previous_ms)
        return REPLAY_WAIT_PASSED;
    begin_round(round, later(view->pg.position, round->goal), view->now);
    return REPLAY_WAIT_RUNNING;
}

/* The view's part outlasts the plan, so that an interruption extends no limit. */
void await_replay_update_memory(struct view *view, struct run *run)
{
    struct replay_wait_memory *wait = &view->memory.replay_wait;
    struct replay_round *round = &run->memory.replay_round;
    const struct step *step = run_current_step(run);
    bool hands_over = run_current_action(run) == ACT_HANDOVER;
    if (!hands_over || (step->kind != STEP_READ_FLUSH && step->kind != STEP_AWAIT_REPLAY)) {
        if (hands_over && wait->stage != REPLAY_WAIT_NONE)
            wait->stage = REPLAY_WAIT_PASSED;
        if (request_has_changed(view) || !view_is_primary(view))
            *wait = (struct replay_wait_memory){ .stage = REPLAY_WAIT_NONE };
        return;
    }
    if (wait->stage == REPLAY_WAIT_NONE)
        *wait =
            (struct replay_wait_memory){ REPLAY_WAIT_RUNNING, view->now, request_revision(view) };
    if (step->kind != STEP_AWAIT_REPLAY || wait->stage != REPLAY_WAIT_RUNNING)
        return;
    /* The last probe can be from before a burst, so STEP_READ_FLUSH has asked. */
    if (round->began.ms == 0)
        begin_round(round, later(run->memory.flush, view->pg.position), view->now);
    wait->stage = advance_round(view, step->name, round);
}

bool await_replay_refuse(const struct view *view, struct decision *decision)
{
    const char *name = decision->peer;
    enum replay_wait_stage stage = view->memory.replay_wait.stage;
    bool has_waited = stage == REPLAY_WAIT_RUNNING || stage == REPLAY_WAIT_GIVEN_UP;
    if (!has_waited || !may_refuse(view) || request_has_changed(view) ||
        published_replay_ms(view, name) <= REPLAY_LONG_MS || await_replay_is_due(view))
        return false;
    return set_decision(decision, ACT_CLEAR_FAILOVER,
                        "switchover is not possible: writes would stop for about %" PRId64
                        " s while %s replays its WAL. Repeat it under less load, or accept that "
                        "with \"switchover --accept-delay\" or \"failover\"",
                        published_replay_ms(view, name) / 1000, name);
}
