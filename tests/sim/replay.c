/* A standby's replay backlog: WAL that it has flushed and not yet replayed. */
#include "tests/sim/faults.h"
#include "tests/sim/pg_internal.h"

enum { CATCH_UP_RECORDS = 20 }; /* in each tick */
enum { SURPLUS_RECORDS = 200 };

lsn_t pg_replayed(const struct pg *pg)
{
    return pg->flush - pg->backlog;
}

/* After a start, a standby knows nothing of the WAL that it has not replayed until it streams again. */
lsn_t pg_position(const struct pg *pg)
{
    return pg->has_streamed ? pg->flush : pg_replayed(pg);
}

/* A pause or a delay applies only once the standby is consistent. */
static bool lags(const struct pg *pg)
{
    return pg->replay != REPLAY_KEEPS_UP && pg->state == PG_UP;
}

void replay_received(struct pg *pg, lsn_t flush)
{
    if (flush <= pg->flush)
        return;
    if (lags(pg) || pg->backlog > 0)
        pg->backlog += flush - pg->flush;
    pg->flush = flush;
}

void replay_begin(struct pg *pg)
{
    lsn_t consistent = pg->control > pg->min_recovery ? pg->control : pg->min_recovery;
    bool behind = pg->in_recovery && pg->replay != REPLAY_KEEPS_UP && consistent < pg->flush;
    pg->backlog = behind ? pg->flush - consistent : 0;
    pg->has_streamed = false;
}

int64_t replay_remaining_us(const struct pg *pg)
{
    return (int64_t)(pg->backlog / RECORD) * MS(100) / CATCH_UP_RECORDS;
}

static lsn_t first_raise(const struct sim *sim, const struct pg *pg)
{
    for (const struct wal_place *at = sim->raised; at < sim->raised + sim->n_raised; at++)
        if (wal_contains(sim, pg->branch, pg->flush, at->branch, at->lsn))
            return at->lsn;
    return LSN_NONE;
}

void replay_record_limits(struct sim *sim, int node)
{
    struct pg *pg = &sim->pg[node];
    if (pg->limits == 0 || first_raise(sim, pg) != LSN_NONE || sim->n_raised == BRANCHES_MAX)
        return;
    pg->flush += RECORD;
    sim->raised[sim->n_raised++] = (struct wal_place){ pg->branch, pg->flush };
    /* Only a standby without a backlog reconnects, and so can hold this record until its promotion. */
    for (int i = 0; i < sim->n; i++)
        if (i != node && rng_chance(&sim->rng, 400))
            sim->pg[i].replay = REPLAY_IS_DELAYED;
}

void replay_check_limits(struct sim *sim, int node)
{
    struct pg *pg = &sim->pg[node];
    lsn_t raise = pg->limits == 0 && pg->in_recovery ? first_raise(sim, pg) : LSN_NONE;
    if (raise == LSN_NONE || !pg->postmaster || pg_replayed(pg) < raise)
        return;
    pg->backlog = pg->flush - (raise - RECORD);
    sim->counters.situation[SITUATION_AWAITS_LIMITS] += !pg->awaits_limits;
    sim->counters.situation[SITUATION_LIMITS_IN_PROMOTION] += !pg->awaits_limits && pg->promoting;
    pg->awaits_limits = true;
}

void replay_tick(struct sim *sim, int node)
{
    struct pg *pg = &sim->pg[node];
    if (pg->awaits_limits && pg->state == PG_STARTING) /* only an open standby pauses */
        pg_dead(sim, node);
    if (pg->backlog == 0 || !pg->postmaster || pg->stop_told ||
        !sim_lives(sim, node, PROC_POSTGRES))
        return;
    lsn_t step = (lsn_t)CATCH_UP_RECORDS * RECORD;
    if (lags(pg) && !pg->promoting)
        step = pg->replay == REPLAY_IS_SLOW && sim->now_us / MS(100) % 10 == 0 ? RECORD : 0;
    pg->backlog -= step < pg->backlog ? step : pg->backlog;
    replay_check_limits(sim, node);
}

/* a: the nodes. A primary is affected once it is a standby. */
bool fault_replay_lags(struct sim *sim, struct fault *fault)
{
    fault->a = rng_range(&sim->rng, 1, (1 << sim->n) - 1);
    for (int i = 0; i < sim->n; i++)
        if (fault->a >> i & 1)
            sim->pg[i].replay =
                (enum replay_pace)rng_range(&sim->rng, REPLAY_IS_SLOW, REPLAY_IS_DELAYED);
    return true;
}

void fault_replay_resumes(struct sim *sim, const struct fault *fault)
{
    for (int i = 0; i < sim->n; i++)
        if (fault->a >> i & 1) {
            sim->pg[i].replay = REPLAY_KEEPS_UP;
            sim->pg[i].repair_fails = false;
        }
}

/* A server that is open stays open, so one is restarted. */
bool fault_snapshot_overflows(struct sim *sim, struct fault *fault)
{
    sim->long_transactions++;
    for (int i = 0; i < sim->n; i++)
        sim->pg[i].overflowed = true;
    (void)fault_postmaster_killed(sim, fault);
    return true;
}

void fault_long_transaction_ends(struct sim *sim, const struct fault *)
{
    sim->long_transactions--;
}

/* arg: the primary, the standby. */
static void on_reconnected(struct sim *sim, const struct event *event)
{
    fault_cut_standby(sim, (int)event->arg[1], -1);
}

static void on_primary_killed(struct sim *sim, const struct event *event)
{
    struct event reconnected = *event;
    reconnected.fn = on_reconnected;
    (void)fault_postmaster_killed(sim, &(struct fault){ .target = (int)event->arg[0] });
    sim_at(sim, MS(500), &reconnected);
}

/* Commits that were never acknowledged reach only a standby outside /sync. It is delayed, or
 * else far ahead and cannot be repaired for a while. */
bool fault_backlog_past_fork(struct sim *sim, struct fault *fault)
{
    const struct kv *kv = dcs_now(sim);
    if (!kv->leader.exists || !kv->sync.exists || __builtin_popcount(kv->sync.standbys) != 1)
        return false;
    int standby = __builtin_ctz(kv->sync.standbys);
    fault->a = ((1 << sim->n) - 1) & ~kv->sync.standbys;
    bool delayed = sim->n < 3 || sim->now_us % 2 == 0;
    for (int i = 0; i < sim->n; i++)
        if (fault->a >> i & 1) {
            sim->pg[i].replay = delayed ? REPLAY_IS_DELAYED : REPLAY_KEEPS_UP;
            sim->pg[i].repair_fails = !delayed;
        }
    fault_cut_standby(sim, standby, 1);
    for (int i = 0; !delayed && i < SURPLUS_RECORDS && pg_writable(&sim->pg[kv->leader.owner]); i++)
        pg_write_record(sim, kv->leader.owner);
    struct event kill = { .fn = on_primary_killed,
                          .host = HOST_NONE,
                          .arg = { kv->leader.owner, standby } };
    sim_at(sim, SECONDS(1), &kill);
    return true;
}
