/* Streaming replication: WAL on its way, acknowledgements, who releases whom. */
#include <string.h>

#include "tests/sim/pg_internal.h"

static bool both_ways(const struct sim *sim, int a, int b)
{
    return repl_up(sim, a, b) && repl_up(sim, b, a);
}

static bool standby_receives(const struct pg *pg)
{
    return pg->postmaster && pg->in_recovery && pg->replaying && !pg->promoting && !pg->stop_told &&
           (pg->state == PG_UP || pg->state == PG_STARTING);
}

/* ---- who releases whom (SyncRepReleaseWaiters) ----------------------------------------- */

static int count(node_set set)
{
    return __builtin_popcount(set);
}

/* As this walsender has read the names; 0: not a candidate. */
int repl_priority(const struct sender *sender, int standby)
{
    if (!sender->connected || sender->sync_names.kind != SYNC_NAMES_LIST ||
        !(sender->sync_names.names >> standby & 1))
        return 0;
    if (sender->sync_names.any > 0)
        return 1;
    return 1 + count(sender->sync_names.names & (node_set)((1u << standby) - 1));
}

/* How many standbys must confirm a commit. */
int repl_needed(const struct sync_names *sync_names)
{
    if (sync_names->kind != SYNC_NAMES_LIST)
        return sync_names->kind != SYNC_NAMES_EMPTY;
    return sync_names->any > 0 ? sync_names->any : count(sync_names->names);
}

/* The standbys that count for a process that has read `ssn`. It goes by the priorities that the walsenders
 * show, not by the names: with ANY, all that have one count. */
node_set repl_chosen(const struct sim *sim, int primary, const struct sync_names *sync_names)
{
    const struct pg *pg = &sim->pg[primary];
    int wanted = sync_names->any > 0 ? DATA_MAX : repl_needed(sync_names);
    node_set chosen = 0;
    for (int priority = 1; priority <= DATA_MAX; priority++)
        for (int i = 0; i < sim->n && count(chosen) < wanted; i++)
            if (repl_priority(&pg->sender[i], i) == priority)
                chosen |= (node_set)(1u << i);
    return chosen;
}

void repl_release(struct sim *sim, int primary, int standby)
{
    struct pg *pg = &sim->pg[primary];
    const struct sender *sender = &pg->sender[standby];
    if (repl_priority(sender, standby) == 0)
        return;
    node_set chosen = repl_chosen(sim, primary, &sender->sync_names);
    if (!(chosen >> standby & 1))
        return;
    lsn_t confirmed = LSN_NONE; /* the highest position that enough of them have */
    for (int i = 0; i < sim->n; i++) {
        int having = 0;
        for (int other = 0; other < sim->n; other++)
            having += (chosen >> other & 1) && pg->sender[other].flush >= pg->sender[i].flush;
        if (having >= repl_needed(&sender->sync_names) && pg->sender[i].flush > confirmed)
            confirmed = pg->sender[i].flush;
    }
    if (confirmed != LSN_NONE)
        pg_release_waiters(sim, primary, confirmed);
}

/* ---- WAL on its way -------------------------------------------------------------------- */

static void send_later(struct sim *sim, int primary, int standby, event_fn *fn, int64_t conn)
{
    struct event event = {
        .fn = fn, .host = primary, .proc = PROC_POSTGRES, .arg = { standby, conn }
    };
    sim_at(sim, MS(200), &event);
}

static void on_resend(struct sim *sim, const struct event *event)
{
    struct sender *sender = &sim->pg[event->host].sender[event->arg[0]];
    if (!sender->connected || sender->conn != (uint32_t)event->arg[1])
        return;
    sender->inflight = false;
    repl_send(sim, event->host, (int)event->arg[0]);
}

static void on_ack(struct sim *sim, const struct event *event)
{
    int primary = event->host, standby = (int)event->arg[0];
    struct pg *pg = &sim->pg[primary];
    struct sender *sender = &pg->sender[standby];
    if (!sender->connected || sender->conn != (uint32_t)event->arg[1])
        return;
    sender->inflight = false;
    sender->heard_us = sim->now_us;
    /* On every other connection the first answer finds the walsender catching up, when it releases nobody. */
    sender->overlooked = sender->flush == LSN_NONE && sender->conn % 2 == 0;
    sender->flush = (lsn_t)event->arg[2];
    sender->has_backlog = event->arg[3] != 0;
    if (pg_tree_alive(pg) && !sender->overlooked)
        repl_release(sim, primary, standby);
    if (sender->flush < pg->flush)
        repl_send(sim, primary, standby);
}

/* The standby's answer; where the network does not carry it, it is sent again. */
static void on_answer(struct sim *sim, const struct event *event)
{
    int standby = event->host, primary = (int)event->arg[0];
    const struct pg *pg = &sim->pg[standby];
    if (!pg->connected || pg->conn != (uint32_t)event->arg[1])
        return;
    if (!repl_up(sim, standby, primary)) {
        struct event again = *event;
        sim_at(sim, MS(200), &again);
        return;
    }
    struct event ack = { .fn = on_ack,
                         .host = primary,
                         .proc = PROC_POSTGRES,
                         .arg = { standby, pg->conn, (int64_t)pg->flush, pg->backlog > 0 } };
    sim_at(sim, rng_range(&sim->rng, 150, 900) + rng_tail(&sim->rng, 0, sim->delay_us), &ack);
}

static void on_wal(struct sim *sim, const struct event *event)
{
    int standby = event->host;
    struct pg *pg = &sim->pg[standby];
    if (!standby_receives(pg) || !pg->connected || pg->conn != (uint32_t)event->arg[1])
        return;
    struct event answer = *event;
    answer.fn = on_answer;
    if (pg->stalled_us != 0 && pg->disk_hangs) { /* it stays connected, and gets no further */
        sim_at(sim, MS(500), &answer);
        return;
    }
    const struct pg *up = &sim->pg[event->arg[0]];
    replay_received(pg, (lsn_t)event->arg[2]);
    replay_check_limits(sim, standby);
    if (pg->lost && pg->flush >= up->flush && (!up->in_recovery || (up->connected && !up->lost)))
        pg->lost = false; /* set back, and has caught up again */
    for (int i = 0; i < sim->n; i++)
        repl_send(sim, standby, i);
    pg->overflowed &= sim->long_transactions > 0 || up->in_recovery;
    pg_standby_consistent(sim, standby);
    on_answer(sim, &answer);
}

void repl_send(struct sim *sim, int primary, int standby)
{
    struct pg *pg = &sim->pg[primary];
    struct sender *sender = &pg->sender[standby];
    if (!sender->connected || sender->inflight)
        return;
    if (sender->historic_end != LSN_NONE)
        return;
    sender->inflight = true;
    if (!repl_up(sim, primary, standby)) {
        send_later(sim, primary, standby, on_resend, sender->conn);
        return;
    }
    struct event event = { .fn = on_wal,
                           .host = standby,
                           .proc = PROC_POSTGRES,
                           .arg = { primary, sender->conn, (int64_t)pg->flush } };
    int64_t disk = rng_range(&sim->rng, 200, 1500) + sim->pg[standby].slow_us;
    sim_at(sim, disk + rng_range(&sim->rng, 150, 900) + rng_tail(&sim->rng, 0, sim->delay_us),
           &event);
}

/* ---- connections ----------------------------------------------------------------------- */

void repl_close_sender(struct sim *sim, int primary, int standby)
{
    memset(&sim->pg[primary].sender[standby], 0, sizeof(struct sender));
    node_wake(sim, primary);
}

void pg_disconnect(struct sim *sim, int standby)
{
    struct pg *pg = &sim->pg[standby];
    if (!pg->connected)
        return;
    pg->connected = false;
    int primary = pg->connected_to;
    struct sender *sender = &sim->pg[primary].sender[standby];
    if (sender->connected && sender->conn == pg->conn && repl_up(sim, standby, primary))
        repl_close_sender(sim, primary, standby);
}

/* What Postgres compares is the history; what it should compare is the content. */
static bool accepts(struct sim *sim, int primary, int standby)
{
    const struct pg *up = &sim->pg[primary], *down = &sim->pg[standby];
    const struct timeline *theirs = &sim->branch[up->branch].timeline;
    const struct timeline *ours = &sim->branch[down->branch].timeline;
    if (up->system_id != down->system_id || down->flush > up->flush ||
        (down->held && ours->tli != theirs->tli) || !timeline_contains(theirs, ours, down->flush))
        return false;
    if (wal_contains(sim, up->branch, up->flush, down->branch, down->flush))
        return true;
    /* Where a loss is accepted (asynchronous mode, a person's failover) two promotions from one position
     * give equal histories, and PostgreSQL cannot tell. Known; let it be found out here. */
    if (sim->sync_on && !sim->tainted && !sim->loss_forgiven)
        check_broken(sim, "data", "%s streams from %s with the same history and other WAL",
                     node_name(standby), node_name(primary));
    return false;
}

/* A standby that is past the fork asks for its own timeline again and again. It shows as streaming,
 * and each first reply has its own position, which releases commits that it never receives. */
static void stream_old_timeline(struct sim *sim, int primary, int standby)
{
    struct pg *up = &sim->pg[primary];
    const struct pg *down = &sim->pg[standby];
    const struct timeline *theirs = &sim->branch[up->branch].timeline;
    const struct timeline *ours = &sim->branch[down->branch].timeline;
    lsn_t fork = timeline_divergence(theirs, ours);
    if (up->system_id != down->system_id || !timeline_contains(theirs, ours, LSN_NONE) ||
        down->flush <= fork)
        return;
    sim->counters.situation[SITUATION_OLD_TIMELINE]++;
    up->sender[standby] = (struct sender){
        .connected = true, .flush = down->flush, .historic_end = fork, .sync_names = up->sync_names
    };
    node_wake(sim, primary);
}

/* The WAL receiver starts only when replay has reached the end of the local WAL. */
static void connect_standby(struct sim *sim, int standby)
{
    struct pg *pg = &sim->pg[standby];
    int primary = pg->upstream;
    if (primary == NODE_NONE || primary == standby || sim->now_us < pg->retry_us || pg->backlog > 0)
        return;
    pg->retry_us = sim->now_us + MS(200);
    struct pg *up = &sim->pg[primary];
    if (up->state != PG_UP || !up->postmaster || up->sender[standby].connected ||
        !both_ways(sim, standby, primary) || !sim_lives(sim, primary, PROC_POSTGRES))
        return;
    if (!accepts(sim, primary, standby)) {
        if (pg->refused_us == 0)
            pg->refused_us = sim->now_us;
        stream_old_timeline(sim, primary, standby);
        return;
    }
    pg->refused_us = 0;
    pg->without_archive = false;
    pg->restore_hung_us = 0;
    pg->has_streamed = true;
    if (pg->branch != up->branch) /* its own standbys reconnect for the new timeline */
        memset(pg->sender, 0, sizeof(pg->sender));
    sim->counters.situation[SITUATION_CASCADE] +=
        up->in_recovery && sim_replicatefrom(sim, standby) == primary;
    pg->branch = up->branch;
    pg->conn++;
    pg->connected = true;
    pg->connected_to = primary;
    pg->broken_us = 0;
    up->sender[standby] = (struct sender){
        .connected = true, .conn = pg->conn, .heard_us = sim->now_us, .sync_names = up->sync_names
    };
    repl_send(sim, primary, standby);
    node_wake(sim, standby);
    node_wake(sim, primary);
}

/* Both ends give up after ttl (wal_sender_timeout, wal_receiver_timeout). */
static bool given_up(const struct sim *sim, bool carried, int64_t *broken_us)
{
    if (carried) {
        *broken_us = 0;
        return false;
    }
    if (*broken_us == 0)
        *broken_us = sim->now_us;
    return sim->now_us - *broken_us > MS(sim_ttl_ms(sim, dcs_now(sim)));
}

static bool stands_still(const struct sim *sim, int node)
{
    return !sim_lives(sim, node, PROC_POSTGRES);
}

/* A walsender asks for an answer after half of wal_sender_timeout. It lets go whoever waits since the names
 * were read after the last one. */
static bool asks(const struct sim *sim, const struct pg *pg, const struct sender *sender)
{
    return pg->n_waiters > 0 &&
           sim->now_us - sender->heard_us > MS(sim_ttl_ms(sim, dcs_now(sim)) / 2);
}

static void watch_sender(struct sim *sim, int primary, int standby)
{
    struct pg *pg = &sim->pg[primary];
    struct sender *sender = &pg->sender[standby];
    if (!sender->connected || stands_still(sim, primary))
        return;
    const struct pg *down = &sim->pg[standby];
    bool carried = both_ways(sim, primary, standby) && !stands_still(sim, standby);
    bool closed = !down->connected || down->connected_to != primary || down->conn != sender->conn;
    if (sender->historic_end != LSN_NONE)
        closed =
            !standby_receives(down) || down->upstream != primary || down->flush != sender->flush;
    if (given_up(sim, carried, &sender->broken_us) || (carried && closed))
        repl_close_sender(sim, primary, standby);
    else if (sender->historic_end != LSN_NONE && carried)
        repl_release(sim, primary, standby);
    else if (asks(sim, pg, sender))
        repl_send(sim, primary, standby);
}

void repl_tick(struct sim *sim, int standby)
{
    struct pg *pg = &sim->pg[standby];
    for (int primary = 0; primary < sim->n; primary++)
        if (primary != standby && sim->pg[primary].sender[standby].connected)
            watch_sender(sim, primary, standby);
    if (!standby_receives(pg) || stands_still(sim, standby))
        return;
    if (!pg->connected) {
        connect_standby(sim, standby);
        return;
    }
    int primary = pg->connected_to;
    const struct sender *sender = &sim->pg[primary].sender[standby];
    bool carried = both_ways(sim, primary, standby) && !stands_still(sim, primary);
    bool closed = !sender->connected || sender->conn != pg->conn;
    if (given_up(sim, carried, &pg->broken_us) || (carried && closed) || pg->upstream != primary)
        pg_disconnect(sim, standby);
    if (!pg->connected)
        node_wake(sim, standby);
}
