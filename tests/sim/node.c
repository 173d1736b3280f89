/* The cycle of one sidecar: the product's machine (sidecar/core/machine.h) on models. */
#include "tests/sim/node.h"

#include <string.h>

#include "sidecar/core/health/replay_stall.h"
#include "tests/sim/archive.h"
#include "tests/sim/operations.h"
#include "tests/sim/refusal.h"
#include "tests/sim/sim.h"
#include "tests/sim/site_archive.h"
#include "tests/sim/site_promotion.h"

static const char *const names[DATA_MAX] = { "n1", "n2", "n3", "n4", "n5" };

const char *node_name(int node)
{
    return node >= 0 && node < DATA_MAX ? names[node] : "";
}

int node_index(const char *name)
{
    for (int i = 0; i < DATA_MAX; i++)
        if (strcmp(name, names[i]) == 0)
            return i;
    return NODE_NONE;
}

node_set set_of(const struct names *list)
{
    node_set set = 0;
    for (size_t i = 0; i < list->n; i++)
        if (node_index(list->name[i]) != NODE_NONE)
            set |= (node_set)(1u << node_index(list->name[i]));
    return set;
}

/* ---- the cycle ------------------------------------------------------------------------ */

static void on_cycle(struct sim *sim, const struct event *event);

static void cycle_at(struct sim *sim, int i, int64_t delay_us)
{
    struct node *node = &sim->node[i];
    int64_t at = sim->now_us + delay_us;
    if (node->cycle_at_us != 0 && node->cycle_at_us <= at)
        return;
    node->cycle_at_us = at;
    struct event event = { .fn = on_cycle, .host = i, .proc = PROC_SIDECAR, .arg = { at } };
    sim_at(sim, delay_us, &event);
}

void node_wake(struct sim *sim, int i)
{
    struct node *node = &sim->node[i];
    if (!node->alive)
        return;
    int64_t due = node->cycle_us + MS(CYCLE_MIN_MS) - sim->now_us;
    cycle_at(sim, i, due > 200 ? due : 200);
}

/* An operation has ended: no pace. */
void node_wake_now(struct sim *sim, int i)
{
    if (sim->node[i].alive)
        cycle_at(sim, i, 100);
}

static int rule_index(const char *rule)
{
    int i = 0;
    while (decide_rule_name((size_t)i) != rule)
        i++;
    return i;
}

static void tell_decision(struct sim *sim, int i, const struct decision *decision)
{
    struct node *node = &sim->node[i];
    if (node->last_rule != decision->rule)
        node->rule_index = rule_index(decision->rule);
    sim->counters.rule[node->rule_index]++;
    if (node->last_rule == decision->rule && node->last_action == decision->action &&
        strcmp(node->last_reason, decision->reason) == 0)
        return;
    node->last_rule = decision->rule;
    node->last_action = decision->action;
    if (sim->tracing)
        memcpy(node->last_reason, decision->reason, LIMIT_REASON);
    say_line(sim, i, "%s -> %s: %s", decision->rule, action_name(decision->action),
             decision->reason);
}

/* Another server was promoted from the same position: equal histories with different WAL. */
static bool has_twin(const struct sim *sim, int branch)
{
    const struct branch *own = &sim->branch[branch];
    for (int b = 0; b < sim->n_branches && own->parent >= 0; b++)
        if (b != branch && sim->branch[b].parent == own->parent && sim->branch[b].fork == own->fork)
            return true;
    return false;
}

/* pg_rewind cannot tell such timelines apart. An operator runs the command that the alarm names. */
static void answer_stall(struct sim *sim, int i)
{
    static struct alarms alarms;
    const struct node *node = &sim->node[i];
    const struct view *view = &node->view;
    if (view->memory.replay.stall != REPLAY_STALL_NO_WAL || view->requests.reinit ||
        !has_twin(sim, sim->pg[i].branch))
        return;
    alarm_clear(&alarms, ALARM_REPLAY_STALLED);
    replay_raise_alarm(&alarms, view, &node->machine.decision);
    if (view->pg.standby.upstream_check == UPSTREAM_SERVES &&
        alarm_active(&alarms, ALARM_REPLAY_STALLED))
        node_send(sim, i, &(struct machine_event){ .kind = MACHINE_REINIT });
}

/* A standby that has not opened is not examined for a stall, so it raises no alarm on such a timeline.
 * An operator clones one that goes on starting beside a primary, as the manual's limits advise. */
static void answer_endless_start(struct sim *sim, int i)
{
    const struct pg *pg = &sim->pg[i];
    const struct view *view = &sim->node[i].view;
    if (pg->state == PG_STARTING && pg->overflowed && sim->long_transactions == 0 &&
        sim->now_us - pg->since_us > SECONDS(30) && has_twin(sim, pg->branch) &&
        view_leader_is_primary(view) && !view->requests.reinit)
        node_send(sim, i, &(struct machine_event){ .kind = MACHINE_REINIT });
}

/* Leftovers are only suspected, so without pg_rewind an operator has to decide. */
static void answer_doubt(struct sim *sim, int i)
{
    const struct node *node = &sim->node[i];
    if (node->machine.decision.needs_reinit && !node->view.requests.reinit &&
        node->view.pg.down.ends_by != LSN_NONE && evidence_has_leftovers(sim, i))
        node_send(sim, i, &(struct machine_event){ .kind = MACHINE_REINIT });
}

static void on_cycle(struct sim *sim, const struct event *event)
{
    int i = event->host;
    struct node *node = &sim->node[i];
    const struct decision *decision = &node->machine.decision;
    if (!node->alive || node->cycle_at_us != event->arg[0])
        return;
    node->cycle_at_us = 0;
    sim->counters.cycles++;
    const struct machine_event observed = observe_fill(sim, i);
    archive_before_cycle(sim, i);
    node_send(sim, i, &observed);
    flags_note(&sim->counters.flags, &node->view);
    keeper_after_cycle(sim, i);
    short_lease_cycle(sim, i);
    tell_decision(sim, i, decision);
    answer_stall(sim, i);
    answer_endless_start(sim, i);
    answer_doubt(sim, i);
    upgrade_after_cycle(sim, i);
    site_archive_after_cycle(sim, i);
    site_promotion_after_cycle(sim, i);
    if (strcmp(decision->rule, "demote-before-expiry") == 0)
        check_demoted(sim, i);
    publish(sim, i);
    if (view_is_primary(&node->view) && view_self_leads(&node->view))
        confirmed_add_record_boundary(&node->boundaries, node->seen.flush);
    operation_report(sim, i);
    node_send(sim, i, &(struct machine_event){ .kind = MACHINE_PLAN });
    node_send(sim, i, &(struct machine_event){ .kind = MACHINE_ACT });
    if (!node->alive)
        return;
    failsafe_cycle(sim, i);
    pooler_after_cycle(sim, i);
    cycle_at(sim, i, MS(machine_next_cycle_timing(&node->machine).in_ms));
    /* The view was behind, and the product's next probe reports the waiting commits. */
    if (sim->pg[i].n_waiters > 0 && node->view.pg.primary.waiters == 0)
        cycle_at(sim, i, MS(333));
    node->cycle_us = sim->now_us;
    refusal_after_cycle(sim, i, &observed);
}

/* ---- life ----------------------------------------------------------------------------- */

static void init_view(struct sim *sim, int i)
{
    struct node *node = &sim->node[i];
    struct view *view = &node->view;
    machine_init(&node->machine, view, node_clock(sim, i), 0);
    memcpy(view->self, names[i], sizeof("n1"));
    view->tags = tags_default();
    put_name(view->tags.replicatefrom, sim_replicatefrom(sim, i));
    view->policy = (struct policy){
        .ttl_ms = sim->ttl_ms,
        .sync_on = sim->sync_on,
        .sync_strict = sim->strict,
        .sync_count = sim_sync_count(sim),
        .max_lag_on_failover = 1048576,
        .max_lag_on_syncnode = -1,
        .use_rewind = sim->rewind,
        .clone_on_divergence = true,
        .clone_on_rewind_failure = sim_deletes_after_failed_rewind(sim),
        .auto_reclone = true,
        .primary_start_timeout_ms = 300000,
        .may_bootstrap = true,
        .failsafe = sim->failsafe,
    };
    for (int p = 0; p < DATA_MAX; p++)
        view->dcs.peers[p].member.tags = tags_default();
}

void node_boot(struct sim *sim, int i)
{
    struct node *node = &sim->node[i];
    if (node->alive || !sim->host[i].alive)
        return;
    memset(node, 0, offsetof(struct node, machine));
    node->alive = true;
    node->heard_us = -1;
    node->archive = archive_use_new();
    sim->pg[i].restore_exits = 0;
    node->watch = NODE_NONE;
    node->last_action = ACT_MAX;
    node->guard_seen.tree_alive = true; /* nothing is gone before the guard was heard */
    node->cycle_us = sim->now_us;
    const struct journal saved = node->machine.journal;
    init_view(sim, i);
    operation_load(sim, i, &saved);
    say_line(sim, i, "sidecar: starts");
    node_send(sim, i,
              &(struct machine_event){ MACHINE_RECORD_LOADED, .loaded = { &node->state_file } });
    guard_connect(sim, i);
    observe_resync(sim, i);
    keeper_start(sim, i);
    failsafe_start(sim, i);
    pooler_boot(sim, i);
    cycle_at(sim, i, MS(5));
}

void node_die(struct sim *sim, int i)
{
    if (!sim->node[i].alive)
        return;
    sim->node[i].alive = false;
    sim->evidence[i].reinit = false; /* the request is kept only in the sidecar's memory */
    runner_cancel(sim, i);
    guard_left(sim, i);
    sim_kill_proc(sim, i, PROC_SIDECAR);
    say_line(sim, i, "sidecar: dies");
}
