/* The cycle. */
#include "sidecar/sidecar.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/log.h"
#include "base/text.h"
#include "sidecar/core/give_way.h"
#include "sidecar/core/sync.h"
#include "sidecar/sidecar_failsafe.h"
#include "sidecar/sidecar_internal.h"

void sidecar_stale(void *arg)
{
    struct sidecar *sidecar = arg;
    struct mono due = mono_add(sidecar->cycled_at, SIDECAR_PACE_MS);
    source_arm_at(sidecar->pace, mono_max(due, loop_now(sidecar->loop)));
}

void sidecar_urgent(void *arg)
{
    struct sidecar *sidecar = arg;
    source_trigger(sidecar->urgent);
}

/* --- observe --- */

/* E1: what the configured members' sidecars say of their disks counts until there is a cluster. */
static void fill_survey(const struct sidecar *sidecar, struct store_view *store)
{
    if (sidecar->etcd_member == NULL)
        return;
    const struct etcd_member_status *status = etcd_member_status(sidecar->etcd_member);
    (void)text_copy(store->with_data, LIMIT_NAME, status->with_data);
    (void)text_copy(store->unsaid, LIMIT_NAME, status->unsaid);
}

/* A5: a gap between cycles, or a wall clock that jumped against the monotonic one. */
static bool clear_head(struct sidecar *sidecar, struct mono now)
{
    int64_t offset_ms = clock_wall().ms - now.ms;
    int64_t gap_ms = mono_diff(now, sidecar->cycled_at);
    bool jumped = llabs(offset_ms - sidecar->wall_offset_ms) > 1000;
    bool slept = sidecar->cycled_at.ms != 0 && gap_ms > 3 * SIDECAR_CALM_MS;
    sidecar->wall_offset_ms = offset_ms;
    if (slept)
        log_warn("cycle: the control loop did not run for %lld ms; this process or its node was "
                 "stalled or suspended",
                 (long long)gap_ms);
    return !jumped && !slept;
}

static void fill_guard(const struct sidecar *sidecar, struct guard_view *guard)
{
    const struct guard_status *status = guard_client_status(sidecar->guard);
    *guard = (struct guard_view){
        .connected = status->connected,
        .dead = status->dead,
        .tree_alive = status->child != GUARD_CHILD_NONE,
        .gone = status->gone,
        .has_deadline = status->has_deadline,
        .deadline = status->deadline,
        .lifted = status->lifted && !status->dead,
        .lease_id = status->cookie.lease_id,
        .create_revision = status->cookie.create_revision,
        .stop_requested = status->stop_requested || sidecar->stopping,
    };
}

static void observe(struct sidecar *sidecar)
{
    struct view *view = sidecar->view;
    view->now = loop_now(sidecar->loop);
    view->clear_head = clear_head(sidecar, view->now);
    (void)text_copy(view->self, LIMIT_NAME, sidecar->config->name);
    view->tags = sidecar->tags;
    if (sidecar_follows_elsewhere(sidecar->settings))
        tags_forbid_failover(&view->tags);
    view->policy = sidecar_policy(sidecar);
    view->accept_restored = sidecar->remembrance.accepted;
    view->orders = sidecar->orders;
    view->memory = sidecar->memory;
    cluster_fill(sidecar->cluster, view->now, &view->store);
    fill_survey(sidecar, &view->store);
    view->store.failsafe_committed = publish_failsafe_committed(sidecar->publish);
    sidecar_follow_lift(sidecar);
    view->lease = *lease_keeper_lease(sidecar->keeper);
    peers_fill(sidecar->peers, view->now, &view->store);
    fill_guard(sidecar, &view->guard);
    postgres_fill(sidecar->postgres, view);
}

/* Who was to be cloned from a leader that is no more leads now. Later, a standby again, it must not give
 * up its data for that order. */
static void drop_reinit(struct sidecar *sidecar)
{
    struct view *view = sidecar->view;
    if (!sidecar->orders.reinit || !view->lease.owns_key)
        return;
    log_warn("reinit: request canceled because this member is now the leader");
    sidecar->orders.reinit = view->orders.reinit = false;
}

/* The next start is not the one that was meant. */
static void drop_start_timeout(struct sidecar *sidecar)
{
    if (!sidecar->orders.restart && sidecar->view->pg.state == PG_UP)
        sidecar->orders.start_timeout_ms = 0;
}

/* An order to make this etcd's cluster ends with there being one. */
static void drop_claim(struct sidecar *sidecar)
{
    if (sidecar->view->store.initialize != 0)
        sidecar->orders.claim = sidecar->view->orders.claim = false;
}

static void forget_former_leader(struct sidecar *sidecar)
{
    const struct view *view = sidecar->view;
    if (view->store.leader_create_revision == sidecar->leader_seen)
        return;
    sidecar->leader_seen = view->store.leader_create_revision;
    memory_forget_leader(&sidecar->memory);
    sidecar->view->memory = sidecar->memory;
}

static void learn_from_clone(struct sidecar *sidecar)
{
    if (sidecar->view->pg.streaming)
        sidecar->memory.clone_unproven = sidecar->view->memory.clone_unproven = false;
}

/* --- decide --- */

/* A plan runs, and what was decided is no reason to drop it. */
static bool must_wait(const struct sidecar *sidecar)
{
    const struct plan *running = runner_plan(sidecar->runner);
    return running != NULL && !plan_gives_way(running->action, runner_step(sidecar->runner)->kind,
                                              sidecar->decision.action);
}

static void note_decision(struct sidecar *sidecar)
{
    const struct decision *decision = &sidecar->decision;
    for (size_t i = 0; decide_rule_name(i) != NULL; i++)
        if (decide_rule_name(i) == decision->rule)
            sidecar->rule_counts[i]++;
    bool same_rule = strcmp(sidecar->last_rule, decision->rule) == 0;
    /* What must wait for the plan that runs is no news before that has ended. */
    bool waits = must_wait(sidecar);
    bool due = !sidecar->last_said && !waits;
    if (same_rule && strcmp(sidecar->last_reason, decision->reason) == 0 && !due)
        return;
    bool same_words =
        same_rule && !due && text_equal_ignoring_numbers(sidecar->last_reason, decision->reason);
    (void)text_copy(sidecar->last_reason, sizeof(sidecar->last_reason), decision->reason);
    sidecar->last_said = !waits;
    bool quiet = waits || (same_words && decision->action == ACT_WAIT);
    const struct log_fields fields = { .rule = decision->rule,
                                       .action = action_name(decision->action) };
    log_with(quiet ? LOG_LEVEL_DEBUG : LOG_LEVEL_INFO, fields, "%s: %s (action: %s)", fields.rule,
             decision->reason, fields.action);
    (void)text_copy(sidecar->last_rule, sizeof(sidecar->last_rule), decision->rule);
}

/* --- act --- */

static bool presses(enum action action)
{
    return action == ACT_FENCE || action == ACT_DEMOTE || action == ACT_TAKE ||
           action == ACT_PROMOTE || action == ACT_RELEASE;
}

static void back_off(struct sidecar *sidecar, enum action action)
{
    struct retry *retry = &sidecar->retry;
    int64_t pause_ms = SIDECAR_RETRY_MS;
    if (retry->action == action && retry->pause_ms > 0)
        pause_ms = retry->pause_ms * 2;
    int64_t most_ms = presses(action) ? SIDECAR_RETRY_MS : SIDECAR_RETRY_MAX_MS;
    if (pause_ms > most_ms)
        pause_ms = most_ms;
    *retry = (struct retry){ action, pause_ms, mono_add(sidecar->view->now, pause_ms) };
}

static bool must_pause(const struct sidecar *sidecar, enum action action)
{
    return sidecar->retry.action == action && mono_before(sidecar->view->now, sidecar->retry.at);
}

/* A server that is down is restarted by its start. */
static bool restarts(enum action action)
{
    return action == ACT_RESTART || action == ACT_START_PRIMARY || action == ACT_START_STANDBY;
}

static void clear_orders(struct sidecar *sidecar, const struct runner_end *end)
{
    if (restarts(end->action) && !end->dropped)
        sidecar->orders.restart = false;
    if (end->action == ACT_RELOAD && end->completed)
        sidecar->orders.reload = false;
    if (end->action == ACT_RECLONE && end->completed)
        sidecar->orders.reinit = false;
}

static void learn_from_rewind(struct sidecar *sidecar, const struct runner_end *end)
{
    if (end->action != ACT_REWIND || end->dropped)
        return;
    sidecar->memory.rewind_checked = end->completed;
    /* A leader that went away says nothing of our data: again, after a pause. (Where pg_rewind had begun to
     * change them, their mark says so: pg.rewinding.) */
    sidecar->memory.rewind_failed =
        !end->completed && end->step.kind == STEP_REWIND && end->code != ERR_UNREACHABLE;
}

static void log_plan_end(const struct sidecar *sidecar, const struct runner_end *end)
{
    int took = (int)mono_diff(sidecar->view->now, sidecar->plan_began);
    struct log_fields fields = { .action = action_name(end->action), .outcome = "completed" };
    if (end->completed) {
        log_with(LOG_LEVEL_INFO, fields, "plan: %s completed in %d ms", fields.action, took);
        return;
    }
    fields.step = step_name(end->step.kind);
    fields.outcome = end->dropped ? "interrupted" : "failed";
    log_with(end->dropped ? LOG_LEVEL_INFO : LOG_LEVEL_WARN, fields,
             "plan: %s %s at \"%s\" after %d ms: %s", fields.action, fields.outcome, fields.step,
             took, end->why);
}

static void plan_ended(struct sidecar *sidecar, const struct runner_end *end)
{
    log_plan_end(sidecar, end);
    if (end->completed)
        sidecar->retry = (struct retry){ .action = ACT_WAIT };
    else if (!end->dropped)
        back_off(sidecar, end->action);
    clear_orders(sidecar, end);
    learn_from_rewind(sidecar, end);
    if (end->action == ACT_SYNC_GROW)
        sync_note_growth(&sidecar->memory, sidecar->view, &end->step, end->completed);
    if ((end->action == ACT_CLONE || end->action == ACT_RECLONE) && end->completed)
        sidecar->memory.clone_unproven = true;
    if ((end->action == ACT_TAKE || end->action == ACT_PROMOTE) && end->completed)
        sidecar->memory.promoted_at = sidecar->view->now;
    if (end->action == ACT_STOPPED && end->completed)
        sidecar->memory.handed_over = true;
    if (!sidecar->view->guard.stop_requested)
        publish_ask_out(sidecar->publish, false);
    sidecar_urgent(sidecar);
}

static void start_plan(struct sidecar *sidecar)
{
    const struct decision *decision = &sidecar->decision;
    if (decision->action == ACT_WAIT || must_pause(sidecar, decision->action))
        return;
    struct plan plan = plan_make(sidecar->view, decision);
    if (plan.n == 0)
        return;
    if (decision->accepts_loss)
        publish_event(sidecar->publish, "accepted-loss", decision->reason);
    if (decision->action == ACT_BYPASS_ARCHIVE)
        log_warn("%s; restarting PostgreSQL without it. Check the archive", decision->reason);
    sidecar->plan_began = sidecar->view->now;
    runner_start(sidecar->runner, &plan, sidecar->view);
}

/* Does the plan wait for what a standby has received, or will it in a moment? The standby looks at its
 * position for who asks (sidecar_api.c). */
static bool hands_over(const struct sidecar *sidecar)
{
    const struct plan *plan = runner_plan(sidecar->runner);
    if (plan == NULL || plan->action != ACT_HANDOVER)
        return false;
    enum step_kind kind = runner_step(sidecar->runner)->kind;
    return kind == STEP_STOP_FAST || kind == STEP_KILL_TREE || kind == STEP_AWAIT_RECEIVED;
}

static void act(struct sidecar *sidecar)
{
    struct runner_end end;
    if (runner_plan(sidecar->runner) != NULL && !must_wait(sidecar)) {
        runner_drop(sidecar->runner, &end);
        plan_ended(sidecar, &end);
    }
    if (runner_plan(sidecar->runner) == NULL)
        start_plan(sidecar);
    else if (runner_cycle(sidecar->runner, sidecar->view, &end))
        plan_ended(sidecar, &end);
    if (hands_over(sidecar))
        peers_ask(sidecar->peers, &sidecar->view->store, SIDECAR_HANDOVER_MS);
    else if (sidecar->decision.ask_peers)
        peers_ask(sidecar->peers, &sidecar->view->store, 500);
}

/* --- the cycle --- */

static bool is_busy(const struct sidecar *sidecar)
{
    const struct view *view = sidecar->view;
    return runner_plan(sidecar->runner) != NULL || view->pg.waiters > 0 ||
           !view->store.leader_exists || view->guard.stop_requested ||
           sidecar->retry.action != ACT_WAIT || view->pg.state == PG_STARTING ||
           (sidecar->guard_care.silent_since.ms != MONO_NEVER.ms &&
            !sidecar->guard_care.wordless) ||
           view->pg.state == PG_STOPPING;
}

/* Part 3: the primary's node should not host the raft leader. Moving it drops what is proposed in that
 * moment, so it waits until no plan (a promotion) is under way. */
static void tell_etcd_member(const struct sidecar *sidecar)
{
    const struct view *view = sidecar->view;
    if (sidecar->etcd_member == NULL)
        return;
    bool fresh = lease_left_ms(&view->lease, view->now) > view->policy.ttl_ms / 2;
    bool calm =
        view_is_primary(view) && view->pg.state == PG_UP && runner_plan(sidecar->runner) == NULL;
    etcd_member_leader_is(sidecar->etcd_member, view->store.leader_exists ? view->store.leader : "",
                          fresh && calm);
}

/* The next look: soon while something is going on, and in time for L2. */
static void plan_next_cycle(struct sidecar *sidecar)
{
    const struct view *view = sidecar->view;
    bool busy = is_busy(sidecar);
    postgres_set_busy(sidecar->postgres, busy);
    int64_t in_ms = hands_over(sidecar) ? SIDECAR_HANDOVER_MS
                    : busy              ? SIDECAR_BUSY_MS
                                        : SIDECAR_CALM_MS;
    int64_t slack_ms = in_ms == SIDECAR_CALM_MS ? SIDECAR_SLACK_MS : 0;
    int64_t left_ms = lease_left_ms(&view->lease, view->now);
    int64_t demote_ms = lease_demote_ms(&view->lease, view->policy.cpu_limited);
    if (view_is_primary(view) && left_ms >= demote_ms && left_ms - demote_ms < in_ms + slack_ms) {
        in_ms = left_ms - demote_ms + 1;
        slack_ms = 0;
    }
    source_arm_loosely(sidecar->pace, in_ms, slack_ms);
}

/* L7: "a second connection fences the first". */
static bool fenced(struct sidecar *sidecar)
{
    if (!guard_client_status(sidecar->guard)->fenced)
        return false;
    log_error("guard: another sidecar has taken over the guard; exiting");
    sidecar->exit_status = EXIT_FAILURE;
    loop_stop(sidecar->loop);
    return true;
}

static void end_when_stopped(struct sidecar *sidecar)
{
    if (!sidecar->memory.handed_over || !sidecar->stopping)
        return;
    if (sidecar->etcd_member == NULL || etcd_member_stop(sidecar->etcd_member))
        loop_stop(sidecar->loop);
}

static void cycle_of_witness(struct sidecar *sidecar)
{
    struct view *view = sidecar->view;
    view->now = loop_now(sidecar->loop);
    (void)text_copy(view->self, LIMIT_NAME, sidecar->config->name);
    view->policy = sidecar_policy(sidecar);
    cluster_fill(sidecar->cluster, view->now, &view->store);
    view->lease = *lease_keeper_lease(sidecar->keeper);
    sidecar->decision = (struct decision){ .action = ACT_WAIT, .rule = "witness" };
    (void)snprintf(sidecar->decision.reason, LIMIT_REASON,
                   "witness: votes in etcd and does not run PostgreSQL");
    sidecar_publish(sidecar);
    sidecar_api_fill(sidecar);
    if (sidecar->stopping &&
        (sidecar->etcd_member == NULL || etcd_member_stop(sidecar->etcd_member)))
        loop_stop(sidecar->loop);
    source_arm_loosely(sidecar->pace, sidecar->stopping ? SIDECAR_BUSY_MS : SIDECAR_CALM_MS,
                       sidecar->stopping ? 0 : SIDECAR_SLACK_MS);
}

void sidecar_cycle(void *arg)
{
    struct sidecar *sidecar = arg;
    struct mono began = loop_now(sidecar->loop);
    source_disarm(sidecar->pace);
    sidecar_read_settings(sidecar);
    if (!sidecar->options.witness && fenced(sidecar))
        return;
    if (sidecar->options.witness) {
        cycle_of_witness(sidecar);
    } else {
        sidecar_guard_mend(sidecar);
        observe(sidecar);
        sidecar_remember_members(sidecar);
        forget_former_leader(sidecar);
        drop_reinit(sidecar);
        learn_from_clone(sidecar);
        drop_claim(sidecar);
        drop_start_timeout(sidecar);
        sidecar->decision = decide(sidecar->view);
        if (must_wait(sidecar))
            decision_defer(&sidecar->decision, runner_plan(sidecar->runner)->action);
        note_decision(sidecar);
        sidecar_publish(sidecar);
        act(sidecar);
        sidecar_failsafe_cycle(sidecar);
        sidecar_api_fill(sidecar);
        tell_etcd_member(sidecar);
        plan_next_cycle(sidecar);
        end_when_stopped(sidecar);
    }
    sidecar->cycled_at = began;
    lease_keeper_alive(sidecar->keeper, began);
}

void sidecar_stop(struct sidecar *sidecar)
{
    bool own_guard = sidecar->config->postgres_socket == NULL;
    bool node_stops =
        !sidecar->options.witness && guard_client_status(sidecar->guard)->stop_requested;
    if (!sidecar->options.witness && !own_guard && !node_stops) {
        log_info("stop: shutdown requested; the sidecar exits and leaves PostgreSQL to the guard");
        loop_stop(sidecar->loop);
        return;
    }
    log_info("stop: shutdown requested; shutting down this member gracefully");
    sidecar->stopping = true;
    if (!sidecar->options.witness) /* from here on its budget runs (G2); handed over to, it ends */
        guard_stop(sidecar->guard, NULL, NULL);
    sidecar_urgent(sidecar);
}

int sidecar_exit_status(const struct sidecar *sidecar)
{
    return sidecar->exit_status;
}
