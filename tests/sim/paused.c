#include "tests/sim/paused.h"

#include <stdio.h>
#include <string.h>

#include "sidecar/core/rejoin/history.h"
#include "sidecar/core/remote/promotion.h"
#include "tests/sim/faults.h"
#include "tests/sim/operations.h"
#include "tests/sim/pg_internal.h"

enum {
    PAUSE_S = 14, /* from the round's beginning */
    FAULTS_S = 25,
    PRIMARY_S = 100, /* from the healing; a promotion's alarm alone takes 20 */
    FAR_RECORDS = 40000,
};

static const char *const faults[] = {
    "postmaster killed",
    "node dead and back",
    "node stopped in order",
    "backend crashed",
    "sidecar killed and restarted",
    "sidecar killed for long",
    "node partitioned from everything",
    "node partitioned from other Postgres only",
    "switchover asked for",
    "leader key deleted by hand",
};

static void later(struct sim *sim, int64_t delay_us, event_fn *fn, int64_t arg)
{
    sim_at(sim, delay_us, &(struct event){ .fn = fn, .host = HOST_NONE, .arg = { arg } });
}

static void set(struct sim *sim, enum setting setting, int64_t value)
{
    operator_put(sim, TXN_CONFIG, (struct given){ .setting = setting, .value = value });
}

static int64_t setting_of(const struct sim *sim, enum setting setting)
{
    return dcs_now(sim)->config.setting[setting];
}

static int find_primary(const struct sim *sim)
{
    const struct kv *kv = dcs_now(sim);
    const struct pg *pg = &sim->pg[kv->leader.exists ? kv->leader.owner : 0];
    return kv->leader.exists && pg_writable(pg) && pg->state == PG_UP ? kv->leader.owner
                                                                      : NODE_NONE;
}

/* ---- the administrator ------------------------------------------------------------------ */

static bool some_reason_has(const struct sim *sim, const char *words)
{
    for (int i = 0; i < sim->n; i++)
        if (sim->node[i].alive && strstr(sim->node[i].machine.decision.reason, words) != NULL)
            return true;
    return false;
}

/* The member that a voter names, or one that offers itself once a candidate has declined. Else the one of /sync with the most WAL, and the last leader only if no other has as much. */
static int choose_candidate(const struct sim *sim)
{
    const struct kv *kv = dcs_now(sim);
    int best = kv->holder.owner;
    for (int i = 0; i < sim->n; i++) {
        char advice[LIMIT_REASON];
        (void)snprintf(advice, sizeof(advice), "no leader: %s has more WAL", node_name(i));
        if (some_reason_has(sim, advice))
            return i;
    }
    for (int i = 0; i < sim->n && some_reason_has(sim, "lacks WAL that the cluster"); i++)
        if (strstr(sim->node[i].machine.decision.reason, "run \"pgvigilctl failover") != NULL)
            return i;
    for (int i = 0; i < sim->n; i++) {
        const struct pg *pg = &sim->pg[i], *rival = &sim->pg[best];
        bool listed = !kv->sync.exists || (kv->sync.standbys >> i & 1) || kv->sync.leader == i;
        bool has_all = wal_contains(sim, pg->branch, pg->flush, rival->branch, rival->flush);
        bool was_primary =
            best == kv->holder.owner && kv->sync.exists && !sim->paused.returns_short;
        if (i != best && pg->dir == DATA_DIR_VALID && (listed || sim->paused.returns_short) &&
            (has_all || was_primary))
            best = i;
    }
    return best;
}

/* Returns whether any member was down. */
static bool start_members(struct sim *sim, node_set which)
{
    bool any = false;
    for (int i = 0; i < sim->n; i++) {
        if (!(which >> i & 1) || pg_tree_alive(&sim->pg[i]) || !sim->node[i].alive ||
            sim->node[i].machine.decision.refuses_restart)
            continue;
        if (sim->node[i].view.requests.restart &&
            sim->node[i].machine.decision.action == ACT_REWIND)
            continue; /* the last request waits for the leader to become a primary */
        if (sim->node[i].view.lease.owns_key && sim->node[i].view.memory.owes_start)
            continue; /* nobody watches over a promotion's own restart */
        say_line(sim, i, "administrator: restart");
        operation_request_restart(sim, i);
        any = true;
    }
    return any;
}

static void fail_over(struct sim *sim, int candidate)
{
    say_line(sim, candidate, "administrator: failover");
    sim->paused.requested = SITUATION_PAUSED_FAILOVER;
    sim->paused.failed_over = true;
    operator_failover(sim, NODE_NONE, candidate);
}

static bool promotion_has_alarm(const struct sim *sim, int i)
{
    static struct alarms alarms;
    alarm_clear(&alarms, ALARM_PROMOTION_BLOCKED);
    promotion_raise_alarm(&alarms, &sim->node[i].view);
    return alarm_active(&alarms, ALARM_PROMOTION_BLOCKED);
}

static void ask_for_promotion(struct sim *sim)
{
    const struct kv *kv = dcs_now(sim);
    if (setting_of(sim, SETTING_STANDBY_CLUSTER) == SITE_STANDBY)
        set(sim, SETTING_STANDBY_CLUSTER, SITE_PROMOTING);
    if (start_members(sim, (node_set)~0u))
        return;
    if (!kv->leader.exists)
        fail_over(sim, choose_candidate(sim));
    else if (promotion_has_alarm(sim, kv->leader.owner) &&
             (some_reason_has(sim, " has more WAL") || some_reason_has(sim, " reported its WAL")))
        node_send(sim, kv->leader.owner, &(struct machine_event){ .kind = MACHINE_ACCEPT_LOSS });
}

/* A server that runs is never restarted, and no loss is accepted, unless a reason advises that. */
static void ask_for_primary(struct sim *sim)
{
    const struct kv *kv = dcs_now(sim);
    struct paused_round *round = &sim->paused;
    int last = kv->holder.owner, candidate = choose_candidate(sim);
    node_set others = (node_set) ~(1u << last);
    if (start_members(sim, others) || fault_lifted(sim))
        return;
    if ((round->restarts || candidate == last) && start_members(sim, (node_set)~others)) {
        round->requested = SITUATION_PAUSED_RESTART;
        return;
    }
    bool script_failed = sim->node[last].view.memory.pre_promote_failed_at.ms != 0;
    /* Its promotion needed a restart, which has cost it the key. */
    bool gave_up = !kv->leader.exists && sim->node[last].view.memory.failed_to_lead_at.ms != 0 &&
                   some_reason_has(sim, "paused; run");
    bool promotes = kv->leader.exists && pg_tree_alive(&sim->pg[kv->leader.owner]);
    if (!promotes && (!round->returns_short || some_reason_has(sim, "that this member has lost") ||
                      !round->restarts || round->failed_over || script_failed || gave_up))
        fail_over(sim, candidate);
}

static void on_administrator(struct sim *sim, const struct event *event)
{
    struct paused_round *round = &sim->paused;
    bool standby_cluster = setting_of(sim, SETTING_STANDBY_CLUSTER) != SITE_PRIMARY;
    if (find_primary(sim) != NODE_NONE && !standby_cluster) {
        if (round->requested != 0)
            sim->counters.situation[round->requested]++;
        sim->end_us = sim->now_us + SECONDS(3);
        return;
    }
    if (sim->now_us - sim->healed_us > SECONDS(PRIMARY_S) + 4 * MS(sim->ttl_ms))
        check_broken(sim, "pause", "no primary accepts writes, although one was requested");
    sim_at(sim, MS(500), event);
    if (sim->now_us < round->next_request_us)
        return;
    round->next_request_us = sim->now_us + MS(sim->ttl_ms) + SECONDS(5);
    if (standby_cluster) {
        ask_for_promotion(sim);
        round->requested = SITUATION_PAUSED_PROMOTION;
    } else {
        ask_for_primary(sim);
    }
}

/* ---- the faults ------------------------------------------------------------------------- */

static void on_healed(struct sim *sim, const struct event *)
{
    sim->healed_us = sim->now_us;
    for (int i = 0; i < sim->n; i++)
        pg_end_hang(sim, i);
    say_line(sim, -1, "everything is healed, except for the pause");
    later(sim, MS(sim->ttl_ms) + SECONDS(6), on_administrator, 0);
}

/* arg: when the round is healed. */
static void on_fault(struct sim *sim, const struct event *event)
{
    int64_t n = sizeof(faults) / sizeof(faults[0]);
    fault_begin_named(sim, faults[rng_range(&sim->rng, 0, n - 1)], event->arg[0]);
}

static void on_host_returns(struct sim *sim, const struct event *event)
{
    host_up(sim, (int)event->arg[0]);
}

/* The standbys are left alone, so they respond whenever the last leader asks them. */
static void on_set_back(struct sim *sim, const struct event *event)
{
    int last = (int)event->arg[0];
    struct pg *pg = &sim->pg[last];
    lsn_t back = (lsn_t)event->arg[1] * RECORD;
    struct wal_place *kept = &sim->paused.kept;
    if (pg_tree_alive(pg) || pg->flush < sim->branch[pg->branch].fork + back + 2 * RECORD ||
        pg->flush - back < pg->min_recovery)
        return;
    *kept = (struct wal_place){ pg->branch, LSN_NONE };
    for (int i = 0; i < sim->n; i++) {
        const struct pg *other = &sim->pg[i];
        if (other->state == PG_UP && other->branch == pg->branch && pg_position(other) > kept->lsn)
            kept->lsn = pg_position(other);
    }
    if (sim->paused.repository) {
        sim->branch[pg->branch].archived = pg->flush;
        if (dcs_now(sim)->optime > kept->lsn && lsn_ends_record(dcs_now(sim)->optime))
            kept->lsn = dcs_now(sim)->optime;
    }
    pg->flush -= back;
    pg->control = pg->control < pg->flush ? pg->control : pg->flush;
    pg->lost = true;
    pg->since_us = sim->now_us;
    sim->counters.situation[SITUATION_RETURNED_SHORT]++;
    say_line(sim, last, "FAULT: the data returns without its last WAL, at %llu",
             (unsigned long long)pg->flush);
}

/* The server alone ends, and its sidecar keeps the key; or the whole node. */
static void on_leader_ends(struct sim *sim, const struct event *event)
{
    int last = (int)event->arg[0];
    struct event set_back = *event;
    set_back.fn = on_set_back;
    if (rng_chance(&sim->rng, 500)) {
        pg_postmaster_crash(sim, last);
    } else {
        host_down(sim, last);
        later(sim, SECONDS(3) + rng_range(&sim->rng, 0, SECONDS(12)), on_host_returns, last);
    }
    sim_at(sim, SECONDS(2), &set_back);
}

static void on_streams_return(struct sim *sim, const struct event *event)
{
    fault_cut_standby(sim, (int)event->arg[0], -1);
}

/* In half of the cases with a repository, only that has the last megabytes. */
static void on_return_short(struct sim *sim, const struct event *event)
{
    int last = find_primary(sim);
    struct event ends = { .fn = on_leader_ends,
                          .host = HOST_NONE,
                          .arg = { last, rng_range(&sim->rng, 1, 8) } };
    (void)event;
    if (last == NODE_NONE)
        return;
    if (sim->paused.repository && rng_chance(&sim->rng, 500)) {
        fault_cut_standby(sim, last, 1);
        later(sim, SECONDS(8), on_streams_return, last);
        sim->pg[last].flush += (lsn_t)FAR_RECORDS * RECORD;
        ends.arg[1] = FAR_RECORDS;
        for (int i = 0; i < sim->n; i++) /* the model would replay them for minutes */
            sim->pg[i].replay = REPLAY_KEEPS_UP;
    }
    sim_at(sim, SECONDS(4), &ends);
}

static void on_pause(struct sim *sim, const struct event *event)
{
    if (!setting_of(sim, SETTING_PAUSE)) {
        set(sim, SETTING_PAUSE, 1);
        sim_at(sim, SECONDS(2), event);
        return;
    }
    int64_t healed_us = sim->now_us + SECONDS(FAULTS_S);
    later(sim, SECONDS(FAULTS_S) + MS(1), on_healed, 0);
    if (sim->paused.returns_short) {
        later(sim, SECONDS(1), on_return_short, 0);
        return;
    }
    sim->healed_us = 0;
    for (int64_t n = rng_range(&sim->rng, 1, 4); n > 0; n--)
        later(sim, rng_range(&sim->rng, 0, SECONDS(FAULTS_S - 5)), on_fault, healed_us);
}

/* The standbys keep their limits until something restarts them. */
static void on_limits_raised(struct sim *sim, const struct event *)
{
    int primary = find_primary(sim);
    sim->limits = 1;
    if (primary == NODE_NONE || !sim->node[primary].alive)
        return;
    say_line(sim, primary, "administrator: raises the limits, and restarts the primary");
    operation_request_restart(sim, primary);
}

static void on_demotion(struct sim *sim, const struct event *)
{
    sim->tainted = true; /* its members fail over as asynchronous ones do */
    set(sim, SETTING_STANDBY_CLUSTER, SITE_STANDBY);
}

static void draw_round(struct sim *sim)
{
    static const enum remote_answer remotes[] = { REMOTE_UNASKED, REMOTE_UNREACHABLE,
                                                  REMOTE_IS_STANDBY };
    struct paused_round *round = &sim->paused;
    int64_t kind = rng_range(&sim->rng, 0, 3);
    round->began = true;
    round->demotes = kind == 0;
    round->returns_short = kind == 1;
    round->repository = !round->demotes && rng_chance(&sim->rng, 500);
    round->restarts = round->returns_short || rng_chance(&sim->rng, 300);
    round->remote = remotes[rng_range(&sim->rng, 0, 2)];
}

bool paused_round_begin(struct sim *sim)
{
    bool wanted = sim->focus != NULL ? sim->focus->paused : sim->seed % 3 == 1;
    bool special = sim->restored || sim->upgraded || sim->restored_branch != 0;
    if (!wanted || special || sim->paused.began || find_primary(sim) == NODE_NONE)
        return false;
    draw_round(sim);
    sim->end_us += SECONDS(1000);
    sim->healed_us = sim->now_us;
    for (int i = 0; i < sim->n; i++) /* recovery_min_apply_delay is no fault, and stays */
        if (rng_chance(&sim->rng, 300))
            sim->pg[i].replay = REPLAY_IS_DELAYED;
    if (!sim->paused.returns_short && rng_chance(&sim->rng, 600))
        later(sim, SECONDS(sim->paused.demotes ? 1 : rng_range(&sim->rng, 8, PAUSE_S + 4)),
              on_limits_raised, 0);
    if (sim->paused.demotes)
        later(sim, SECONDS(7), on_demotion, 0);
    later(sim, SECONDS(PAUSE_S), on_pause, 0);
    return true;
}
