/* Faults of Postgres and its volume, and what people ask for. */
#include "tests/sim/faults.h"
#include "tests/sim/operations.h"
#include "tests/sim/sim.h"

bool fault_postmaster_killed(struct sim *sim, struct fault *fault)
{
    if (!sim->pg[fault->target].postmaster || !sim->host[fault->target].alive)
        return false;
    pg_postmaster_crash(sim, fault->target);
    return true;
}

bool fault_backend_crashed(struct sim *sim, struct fault *fault)
{
    if (sim->pg[fault->target].state != PG_UP || !sim_lives(sim, fault->target, PROC_POSTGRES))
        return false;
    pg_backend_crash(sim, fault->target);
    return true;
}

bool fault_backend_hung(struct sim *sim, struct fault *fault)
{
    if (sim->pg[fault->target].state != PG_UP)
        return false;
    sim->pg[fault->target].hung = true;
    return true;
}

/* A bad setting, or an error during recovery. The server crashes or is restarted now. */
bool fault_starts_fail(struct sim *sim, struct fault *fault)
{
    struct pg *pg = &sim->pg[fault->target];
    if (pg->start != START_SUCCEEDS)
        return false;
    pg->start = rng_chance(&sim->rng, 500) ? START_FAILS_AT_ONCE : START_FAILS_IN_RECOVERY;
    if (pg->start == START_FAILS_IN_RECOVERY && sim->now_us % 2 == 0)
        pg->start = START_FAILS_WITH_ARCHIVE;
    if (rng_chance(&sim->rng, 500))
        (void)fault_postmaster_killed(sim, fault);
    else if (sim->node[fault->target].alive)
        operation_request_restart(sim, fault->target);
    return true;
}

void fault_starts_succeed(struct sim *sim, const struct fault *fault)
{
    sim->pg[fault->target].start = START_SUCCEEDS;
}

bool fault_slow_disk(struct sim *sim, struct fault *fault)
{
    sim->pg[fault->target].slow_us = rng_tail(&sim->rng, MS(20), SECONDS(3));
    return true;
}

void fault_disk_fast(struct sim *sim, const struct fault *fault)
{
    sim->pg[fault->target].slow_us = 0;
}

bool fault_checkpointer_busy(struct sim *sim, struct fault *fault)
{
    int64_t until = sim->now_us + rng_range(&sim->rng, SECONDS(1), SECONDS(30));
    sim->pg[fault->target].checkpointer_busy_us = until;
    return true;
}

/* ---- volumes ---------------------------------------------------------------------------- */

/* A standby that may be replaced: not the only copy of anything that was acknowledged. */
static bool spare(const struct sim *sim, int i)
{
    const struct kv *kv = dcs_now(sim);
    if (!kv->leader.exists || kv->leader.owner == i || sim->pg[i].dir != DATA_DIR_VALID ||
        !sim->pg[i].in_recovery)
        return false;
    for (int p = 0; p < sim->n; p++)
        if (p != i && sim->pg[p].lost)
            return false;
    const struct pg *primary = &sim->pg[kv->leader.owner];
    return pg_writable(primary) && primary->postmaster;
}

static void on_return(struct sim *sim, const struct event *event)
{
    host_up(sim, (int)event->arg[0]);
}

static bool node_goes(struct sim *sim, int i)
{
    if (!sim->host[i].alive || !spare(sim, i))
        return false;
    host_down(sim, i);
    struct event back = { .fn = on_return, .host = HOST_NONE, .arg = { i } };
    sim_at(sim, rng_range(&sim->rng, MS(200), SECONDS(5)), &back);
    sim->pg[i].lost = true;
    return true;
}

bool fault_disk_lost(struct sim *sim, struct fault *fault)
{
    struct pg *pg = &sim->pg[fault->target];
    if (!node_goes(sim, fault->target))
        return false;
    pg->dir = DATA_DIR_EMPTY;
    pg->branch = -1;
    pg->flush = pg->control = LSN_NONE;
    pg->system_id = 0;
    pg->torn = false;
    return true;
}

/* Somebody restores yesterday's snapshot of the volume: whole, and older. */
bool fault_disk_set_back(struct sim *sim, struct fault *fault)
{
    struct pg *pg = &sim->pg[fault->target];
    lsn_t back = (lsn_t)rng_range(&sim->rng, 1, 60) * RECORD;
    if (pg->branch < 0 || pg->flush < sim->branch[pg->branch].fork + back + RECORD ||
        pg->min_recovery > pg->flush - back || !node_goes(sim, fault->target))
        return false;
    pg->flush -= back;
    pg->control = pg->flush;
    return true;
}

/* After a restore, such a directory could be the one that the restore keeps, and reinit is refused (T3). */
bool fault_disk_bad(struct sim *sim, struct fault *fault)
{
    struct pg *pg = &sim->pg[fault->target];
    if (sim->restored_branch != 0 || !node_goes(sim, fault->target))
        return false;
    if (rng_chance(&sim->rng, 500)) {
        pg->dir = DATA_DIR_BROKEN;
        return true;
    }
    pg->system_id = rng_next(&sim->rng) | 1;
    pg->branch = branch_new(sim, -1, LSN_NONE, pg->system_id);
    return true;
}

/* A person reads the message and orders a new copy, until there is one. */
static void on_person(struct sim *sim, const struct event *event)
{
    int i = (int)event->arg[0];
    if (!sim->pg[i].lost)
        return;
    if (sim->node[i].alive)
        node_send(sim, i, &(struct machine_event){ .kind = MACHINE_REINIT });
    node_wake(sim, i);
    sim_at(sim, SECONDS(3), event);
}

void fault_disk_mended(struct sim *sim, const struct fault *fault)
{
    struct event person = { .fn = on_person, .host = HOST_NONE, .arg = { fault->target } };
    sim_at(sim, 0, &person);
}

/* ---- people ----------------------------------------------------------------------------- */

static bool is_set(const struct sim *sim, enum setting setting)
{
    return dcs_now(sim)->config.setting[setting] != 0;
}

static void set(struct sim *sim, enum setting setting, int64_t value)
{
    operator_put(sim, TXN_CONFIG, (struct given){ .setting = setting, .value = value });
}

bool fault_switchover(struct sim *sim, struct fault *fault)
{
    const struct kv *kv = dcs_now(sim);
    if (!kv->leader.exists || kv->failover.exists)
        return false;
    int candidate =
        rng_chance(&sim->rng, 600) ? (int)rng_range(&sim->rng, 0, sim->n - 1) : NODE_NONE;
    operator_failover(sim, rng_chance(&sim->rng, 200) ? fault->target : kv->leader.owner,
                      candidate);
    return true;
}

/* The tag on one node, mostly where it matters: just as it takes the key. */
static void on_tag(struct sim *sim, const struct event *event)
{
    int i = (int)event->arg[0];
    const struct node *node = &sim->node[i];
    bool takes =
        run_current_action(&node->machine.run) == ACT_ACQUIRE && node->keeper.lease.owns_key;
    if (!takes && sim->now_us < event->arg[1] && !sim->no_failover[i]) {
        sim_at(sim, MS(5), event);
        return;
    }
    sim->no_failover[i] = sim->now_us < sim->tag_until_us;
    node_wake(sim, i);
}

bool fault_tagged(struct sim *sim, struct fault *fault)
{
    if (sim->tag_until_us != 0)
        return false;
    sim->tag_until_us = INT64_MAX;
    struct event event = { .fn = on_tag,
                           .host = HOST_NONE,
                           .arg = { fault->target, sim->now_us + SECONDS(20) } };
    sim_at(sim, MS(1), &event);
    return true;
}

void fault_untagged(struct sim *sim, const struct fault *fault)
{
    sim->tag_until_us = sim->now_us;
    sim->no_failover[fault->target] = false;
    node_wake(sim, fault->target);
}

/* L8: before somebody else takes over, a person sees to it that whoever runs without a deadline is down. */
bool fault_lifted(const struct sim *sim)
{
    for (int i = 0; i < sim->n; i++)
        if ((sim->guard[i].deadline.fencing_suspended || sim->guard[i].former.fencing_suspended ||
             (sim->pg[i].unmanaged && !sim->pg[i].in_recovery)) &&
            pg_tree_alive(&sim->pg[i]))
            return true;
    return false;
}

/* A person waits until nobody leads, then asks for a member, whatever it lacks. arg: candidate, until. */
static void on_nobody_leads(struct sim *sim, const struct event *event)
{
    const struct kv *kv = dcs_now(sim);
    if (sim->now_us > event->arg[1])
        return;
    if (kv->leader.exists || !kv->config.exists || fault_lifted(sim)) {
        sim_at(sim, MS(150), event);
        return;
    }
    operator_failover(sim, NODE_NONE, (int)event->arg[0]);
}

static void person_waits(struct sim *sim, int candidate)
{
    struct event event = { .fn = on_nobody_leads,
                           .host = HOST_NONE,
                           .arg = { candidate, sim->now_us + SECONDS(25) } };
    sim_at(sim, MS(10), &event);
}

/* L8: "except on a person's failover": where nobody can tell any more that the last leader is down, a
 * person can. Whoever is asked has everything: no loss is accepted. */
static void on_mark_left(struct sim *sim, const struct event *event)
{
    const struct kv *kv = dcs_now(sim);
    if (kv->leader.exists || !kv->holder.exists || !kv->holder.lifted || kv->holder.released ||
        sim->healed_us == 0 || fault_lifted(sim))
        return;
    int best = NODE_NONE;
    for (int i = 0; i < sim->n; i++) {
        bool named = !kv->sync.exists || kv->sync.leader == i || (kv->sync.standbys >> i & 1);
        if (named && sim->pg[i].state == PG_UP &&
            (best == NODE_NONE || sim->pg[i].flush > sim->pg[best].flush))
            best = i;
    }
    if (best != NODE_NONE)
        operator_failover(sim, NODE_NONE, best);
    sim_at(sim, SECONDS(5), event);
}

/* A pause whose writing a frozen etcd kept may land when its person has long gone. arg: until. */
static void on_pause_left(struct sim *sim, const struct event *event)
{
    if (sim->healed_us == 0 || sim->now_us > event->arg[0])
        return;
    if (is_set(sim, SETTING_PAUSE))
        set(sim, SETTING_PAUSE, 0);
    sim_at(sim, SECONDS(1), event);
}

void fault_person_looks(struct sim *sim)
{
    struct event mark = { .fn = on_mark_left, .host = HOST_NONE };
    sim_at(sim, MS(sim->longest_ms) + SECONDS(12), &mark);
    struct event pause = { .fn = on_pause_left,
                           .host = HOST_NONE,
                           .arg = { sim->now_us + SECONDS(15) } };
    sim_at(sim, SECONDS(1), &pause);
}

bool fault_failover(struct sim *sim, struct fault *)
{
    person_waits(sim, (int)rng_range(&sim->rng, 0, sim->n - 1));
    return true;
}

/* arg: the candidate. */
static void on_early_failover(struct sim *sim, const struct event *event)
{
    if (dcs_now(sim)->leader.exists && !fault_lifted(sim))
        operator_failover(sim, NODE_NONE, (int)event->arg[0]);
}

/* The operator does not wait for the lease to expire. Such a request accepts no loss. */
bool fault_early_failover(struct sim *sim, struct fault *fault)
{
    const struct kv *kv = dcs_now(sim);
    if (!kv->leader.exists || !kv->config.exists)
        return false;
    fault->target = kv->leader.owner;
    struct event event = { .fn = on_early_failover,
                           .host = HOST_NONE,
                           .arg = { rng_range(&sim->rng, 0, sim->n - 1) } };
    sim_at(sim, MS(rng_range(&sim->rng, 0, sim->ttl_ms)), &event);
    return fault_node_killed(sim, fault);
}

/* arg: until when, and whether the candidate was seen with the key. */
static void on_second_thoughts(struct sim *sim, const struct event *event)
{
    const struct kv *kv = dcs_now(sim);
    struct event next = *event;
    if (sim->now_us > event->arg[0] || sim->healed_us != 0)
        return;
    next.arg[1] =
        kv->leader.exists && kv->failover.exists && kv->failover.candidate == kv->leader.owner;
    if (next.arg[1] && event->arg[1])
        operator_put(sim, TXN_FAILOVER, (struct given){ .asks_failover = false });
    else
        sim_at(sim, rng_range(&sim->rng, MS(1), MS(20)), &next);
}

bool fault_failover_withdrawn(struct sim *sim, struct fault *)
{
    sim_at(sim, MS(1),
           &(struct event){
               .fn = on_second_thoughts, .host = HOST_NONE, .arg = { sim->now_us + SECONDS(60) } });
    return true;
}

void fault_cut_standby(struct sim *sim, int node, int by)
{
    for (int i = 0; i < sim->n; i++) {
        if (i == node)
            continue;
        sim->repl_cut[i][node] = (uint8_t)(sim->repl_cut[i][node] + by);
        sim->repl_cut[node][i] = (uint8_t)(sim->repl_cut[node][i] + by);
    }
}

/* arg: the one that is left. */
static void on_sync_lost(struct sim *sim, const struct event *event)
{
    const struct kv *kv = dcs_now(sim);
    int left = (int)event->arg[0];
    bool over = sim->healed_us != 0 || sim->repl_cut[left][left == 0] == 0;
    if (over || !kv->sync.exists || kv->sync.leader == left || (kv->sync.standbys >> left & 1))
        return;
    for (int i = 0; i < sim->n; i++)
        if (i == kv->sync.leader || (kv->sync.standbys >> i & 1))
            host_down(sim, i);
    person_waits(sim, left);
}

/* One standby is behind; then everybody whom /sync names is lost, and a person chooses that one. */
bool fault_sync_lost(struct sim *sim, struct fault *fault)
{
    const struct kv *kv = dcs_now(sim);
    if (!kv->leader.exists || !kv->config.exists || !kv->sync.exists)
        return false;
    int left = 0;
    while (left < sim->n && (left == kv->sync.leader || (kv->sync.standbys >> left & 1) ||
                             sim->pg[left].state != PG_UP))
        left++;
    if (left == sim->n)
        return false;
    fault->a = left;
    fault_cut_standby(sim, left, 1);
    struct event event = { .fn = on_sync_lost, .host = HOST_NONE, .arg = { left } };
    sim_at(sim, MS(sim->ttl_ms / 2) + SECONDS(1), &event);
    return true;
}

void fault_sync_back(struct sim *sim, const struct fault *fault)
{
    fault_cut_standby(sim, (int)fault->a, -1);
    for (int i = 0; i < sim->n; i++)
        host_up(sim, i);
}

bool fault_key_deleted(struct sim *sim, struct fault *)
{
    if (!dcs_now(sim)->leader.exists)
        return false;
    operator_delete(sim, TXN_LEADER);
    return true;
}

static bool turn(struct sim *sim, enum setting setting)
{
    if (!dcs_now(sim)->config.exists || is_set(sim, setting))
        return false;
    set(sim, setting, 1);
    return true;
}

/* Until it is written. arg: the setting. */
static void on_turn_back(struct sim *sim, const struct event *event)
{
    enum setting setting = (enum setting)event->arg[0];
    if (!is_set(sim, setting))
        return;
    set(sim, setting, 0);
    sim_at(sim, MS(300), event);
}

static void turn_back(struct sim *sim, enum setting setting)
{
    struct event event = { .fn = on_turn_back, .host = HOST_NONE, .arg = { setting } };
    sim_at(sim, 0, &event);
}

bool fault_pause(struct sim *sim, struct fault *)
{
    return turn(sim, SETTING_PAUSE);
}

void fault_resume(struct sim *sim, const struct fault *)
{
    turn_back(sim, SETTING_PAUSE);
}

bool fault_sync_off(struct sim *sim, struct fault *)
{
    if (!sim->sync_on || !turn(sim, SETTING_SYNC_OFF))
        return false;
    sim->tainted = true; /* what is acknowledged now may be lost */
    return true;
}

void fault_sync_on(struct sim *sim, const struct fault *)
{
    turn_back(sim, SETTING_SYNC_OFF);
}

/* Between on and quorum, strict or not, or another synchronous_node_count. It stays so. */
bool fault_sync_settings(struct sim *sim, struct fault *)
{
    int64_t what = rng_range(&sim->rng, 0, 5);
    if (!dcs_now(sim)->config.exists)
        return false;
    if (what <= 1)
        set(sim, SETTING_OTHER_MODE, !is_set(sim, SETTING_OTHER_MODE));
    else if (what == 2)
        set(sim, SETTING_OTHER_STRICT, !is_set(sim, SETTING_OTHER_STRICT));
    else
        set(sim, SETTING_SYNC_COUNT, what - 2);
    return true;
}

/* A standby cluster whose remote sends nothing. */
bool fault_demoted(struct sim *sim, struct fault *)
{
    if (!turn(sim, SETTING_STANDBY_CLUSTER))
        return false;
    sim->tainted = true; /* its members fail over as asynchronous ones do */
    return true;
}

void fault_promoted(struct sim *sim, const struct fault *)
{
    turn_back(sim, SETTING_STANDBY_CLUSTER);
}

bool fault_failsafe_off(struct sim *sim, struct fault *)
{
    return sim->failsafe && turn(sim, SETTING_FAILSAFE_OFF);
}

void fault_failsafe_on(struct sim *sim, const struct fault *)
{
    turn_back(sim, SETTING_FAILSAFE_OFF);
}

/* Once more while the former change is under way, too. */
bool fault_ttl_changed(struct sim *sim, struct fault *)
{
    static const int64_t lengths_ms[] = { 3000, 5000, 10000, 30000 };
    int64_t ttl_ms = lengths_ms[rng_range(&sim->rng, 0, 3)];
    if (!dcs_now(sim)->config.exists || ttl_ms == sim_ttl_ms(sim, dcs_now(sim)))
        return false;
    set(sim, SETTING_TTL_MS, ttl_ms);
    if (ttl_ms > sim->longest_ms) {
        sim->end_us += sim_grace_us(ttl_ms - sim->longest_ms);
        sim->longest_ms = ttl_ms;
    }
    return true;
}

void fault_ttl_back(struct sim *sim, const struct fault *)
{
    turn_back(sim, SETTING_TTL_MS);
}

bool fault_orders(struct sim *sim, struct fault *fault)
{
    struct node *node = &sim->node[fault->target];
    if (!node->alive)
        return false;
    int64_t what = rng_range(&sim->rng, 0, 3);
    if (what == 0)
        operation_request_restart(sim, fault->target);
    else if (what == 1)
        node_send(sim, fault->target, &(struct machine_event){ .kind = MACHINE_RELOAD });
    else if (what == 2)
        node->pending_reload = true;
    else if (spare(sim, fault->target))
        node_send(sim, fault->target, &(struct machine_event){ .kind = MACHINE_REINIT });
    node_wake(sim, fault->target);
    return true;
}

/* An operator waits until a write that adds the standby to /sync is under way. arg: standby, until. */
static void on_growth(struct sim *sim, const struct event *event)
{
    int i = (int)event->arg[0];
    const struct kv *kv = dcs_now(sim);
    if (sim->now_us > event->arg[1] || sim->healed_us != 0 || !kv->leader.exists)
        return;
    const struct txn_call *call = &sim->node[kv->leader.owner].requests.call[SLOT_STEP];
    bool joins = call->id != 0 && (set_of(&call->txn.standbys) & ~kv->sync.standbys) >> i & 1;
    if (!joins || !sim->node[i].alive || !spare(sim, i)) {
        sim_at(sim, MS(20), event);
        return;
    }
    node_send(sim, i, &(struct machine_event){ .kind = MACHINE_REINIT });
    node_wake(sim, i);
}

bool fault_reinit_in_growth(struct sim *sim, struct fault *fault)
{
    if (!spare(sim, fault->target))
        return false;
    struct event event = { .fn = on_growth,
                           .host = HOST_NONE,
                           .arg = { fault->target, sim->now_us + SECONDS(30) } };
    sim_at(sim, 0, &event);
    return true;
}
