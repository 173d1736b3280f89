/* The cycle. */
#include "sidecar/sidecar.h"

#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/log.h"
#include "base/text.h"
#include "sidecar/sidecar_failsafe.h"
#include "sidecar/sidecar_internal.h"

void sidecar_stale(void *arg)
{
    struct sidecar *sidecar = arg;
    struct mono due = mono_add(sidecar->cycled_at, CYCLE_PACE_MS);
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
    (void)text_copy(view->self, LIMIT_NAME, sidecar->config->name);
    view->tags = sidecar->tags;
    if (sidecar_follows_elsewhere(sidecar->settings))
        tags_forbid_failover(&view->tags);
    view->policy = sidecar_policy(sidecar);
    cluster_fill(sidecar->cluster, view->now, &view->store);
    fill_survey(sidecar, &view->store);
    view->store.failsafe_committed = publish_failsafe_committed(sidecar->publish);
    sidecar_follow_lift(sidecar);
    view->lease = *lease_keeper_lease(sidecar->keeper);
    peers_fill(sidecar->peers, view->now, &view->store);
    fill_guard(sidecar, &view->guard);
    postgres_fill(sidecar->postgres, view);
}

/* --- decide --- */

static void note_decision(struct sidecar *sidecar)
{
    const struct decision *decision = &sidecar->machine.decision;
    for (size_t i = 0; decide_rule_name(i) != NULL; i++)
        if (decide_rule_name(i) == decision->rule)
            sidecar->rule_counts[i]++;
    bool same_rule = strcmp(sidecar->last_rule, decision->rule) == 0;
    /* What must wait for the plan that runs is no news before that has ended. */
    bool waits = machine_defers_decision(&sidecar->machine);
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

static void decide_on_view(struct sidecar *sidecar)
{
    const struct machine_event event = {
        MACHINE_OBSERVED,
        .observed = { .wall_offset_ms = clock_wall().ms - sidecar->view->now.ms,
                      .store = cluster_identity(sidecar->cluster),
                      .guard = sidecar_guard_facts(sidecar) },
    };
    sidecar_send(sidecar, &event);
    lease_keeper_suspend(sidecar->keeper, sidecar->machine.guard.suspended);
    note_decision(sidecar);
    view_ring_add(sidecar->views, sidecar->view, &sidecar->machine.decision);
}

/* --- effects --- */

static void announce_plan(struct sidecar *sidecar)
{
    const struct decision *decision = &sidecar->machine.decision;
    if (decision->accepts_loss)
        publish_event(sidecar->publish, "accepted-loss", decision->reason);
    if (decision->action == ACT_BYPASS_ARCHIVE)
        log_warn("%s; restarting PostgreSQL without it. Check the archive", decision->reason);
}

void sidecar_send(void *arg, const struct machine_event *event)
{
    struct sidecar *sidecar = arg;
    const struct effects effects = machine_step(&sidecar->machine, event);
    if (effects.stalled_ms != 0)
        log_warn("cycle: the control loop did not run for %lld ms; this process or its node was "
                 "stalled or suspended",
                 (long long)effects.stalled_ms);
    if (effects.guard_silent)
        sidecar_guard_warn_silent(sidecar);
    if (effects.replace_guard)
        sidecar_guard_replace(sidecar);
    if (effects.write_record)
        sidecar_write_memory(sidecar);
    if (effects.reinit_canceled)
        log_warn("reinit: request canceled because this member is now the leader");
    runner_end_step(sidecar->runner, &effects);
    if (effects.withdraw_nosync)
        publish_ask_out(sidecar->publish, false);
    if (effects.plan_began)
        announce_plan(sidecar);
    runner_start_step(sidecar->runner, &effects);
    if (effects.ask_peers_ms != 0)
        peers_ask(sidecar->peers, &sidecar->view->store, effects.ask_peers_ms);
    if (effects.cycle_now)
        sidecar_urgent(sidecar);
}

/* --- the cycle --- */

/* Part 3: the primary's node should not host the raft leader. Moving it drops what is proposed in that
 * moment, so it waits until no plan (a promotion) is under way. */
static void tell_etcd_member(const struct sidecar *sidecar)
{
    const struct view *view = sidecar->view;
    if (sidecar->etcd_member == NULL)
        return;
    bool fresh = lease_left_ms(&view->lease, view->now) > view->policy.ttl_ms / 2;
    bool calm = view_is_primary(view) && view->pg.state == PG_UP && !sidecar->machine.run.running;
    etcd_member_leader_is(sidecar->etcd_member, view->store.leader_exists ? view->store.leader : "",
                          fresh && calm);
}

static void arm_next_cycle(struct sidecar *sidecar)
{
    struct pace pace = machine_pace(&sidecar->machine);
    postgres_set_busy(sidecar->postgres, pace.busy);
    source_arm_loosely(sidecar->pace, pace.in_ms, pace.slack_ms);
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
    if (!sidecar->view->memory.handed_over || !sidecar->stopping)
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
    sidecar_send(sidecar, &(struct machine_event){ .kind = MACHINE_WITNESSED });
    view_ring_add(sidecar->views, view, &sidecar->machine.decision);
    sidecar_publish(sidecar);
    sidecar_api_fill(sidecar);
    if (sidecar->stopping &&
        (sidecar->etcd_member == NULL || etcd_member_stop(sidecar->etcd_member)))
        loop_stop(sidecar->loop);
    source_arm_loosely(sidecar->pace, sidecar->stopping ? CYCLE_BUSY_MS : CYCLE_CALM_MS,
                       sidecar->stopping ? 0 : CYCLE_SLACK_MS);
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
        sidecar_guard_look(sidecar);
        observe(sidecar);
        decide_on_view(sidecar);
        sidecar_publish(sidecar);
        sidecar_send(sidecar, &(struct machine_event){ .kind = MACHINE_PLAN });
        sidecar_send(sidecar, &(struct machine_event){ .kind = MACHINE_ACT });
        sidecar_failsafe_cycle(sidecar);
        sidecar_api_fill(sidecar);
        tell_etcd_member(sidecar);
        arm_next_cycle(sidecar);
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
