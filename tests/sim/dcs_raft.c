/* Terms, elections, deposed leaders, expiry of leases. */
#include <string.h>

#include "tests/sim/dcs_internal.h"

static int64_t patience(struct sim *sim)
{
    return rng_range(&sim->rng, sim->dcs.election_us, 2 * sim->dcs.election_us);
}

void dcs_init(struct sim *sim)
{
    struct dcs *dcs = &sim->dcs;
    dcs->rev = 1;
    dcs->log = 1;
    dcs->term = 1;
    dcs->n_leases = 0;
    dcs->n_live = 0;
    dcs->n_pending = 0;
    dcs->n_held = 0;
    dcs->drops_keepalives_of = dcs->drops_member_key_of = NODE_NONE;
    dcs->stall = (struct stall){ .active = false };
    dcs->restoring = false;
    dcs->cluster_id = 1;
    /* Managed etcd: 500 ms when ttl < 6, else etcd's default. */
    dcs->election_us = sim->ttl_ms < 6000 ? MS(500) : SECONDS(1);
    for (int i = 0; i < HISTORY_MAX; i++)
        dcs->history[i].rev = 0;
    for (int i = 0; i < CALLS_MAX; i++)
        dcs->call[i].generation++;
    memset(&dcs->history[1], 0, sizeof(dcs->history[1]));
    dcs->history[1].rev = 1;
    for (int m = 0; m < ETCD_MEMBERS; m++) {
        struct raft_member *member = &dcs->member[m];
        member->up = true;
        member->learner = false;
        member->leading = m == ETCD_MEMBERS - 1;
        member->leader = ETCD_MEMBERS - 1;
        member->term = 1;
        member->log = 1;
        member->rev = 1;
        member->heard_us = 0;
        member->depose_us = 0;
        member->stuck_us = 0;
        member->was_away = false;
        member->patience_us = patience(sim);
    }
}

/* Entries reach every member that the leader talks to; its watchers learn of them. */
void dcs_replicate(struct sim *sim, int leader)
{
    struct dcs *dcs = &sim->dcs;
    for (int m = 0; m < ETCD_MEMBERS; m++) {
        struct raft_member *member = &dcs->member[m];
        if (m != leader && (!members_talk(sim, leader, m) || member->term > dcs->term))
            continue;
        bool news = member->rev != dcs->rev;
        member->log = dcs->log;
        member->rev = dcs->rev;
        for (int i = 0; news && i < sim->n; i++)
            if (sim->node[i].watch == m)
                dcs_watch_send(sim, i);
    }
}

/* ---- elections ------------------------------------------------------------------------ */

static bool would_vote(const struct sim *sim, int voter, int candidate)
{
    const struct raft_member *v = &sim->dcs.member[voter];
    const struct raft_member *c = &sim->dcs.member[candidate];
    if (v->learner || c->learner)
        return false;
    if (voter == candidate)
        return true;
    if (!members_talk(sim, voter, candidate) || v->log > c->log)
        return false;
    if (v->leading)
        return v->depose_us == 0 ? sim->now_us - v->heard_us > sim->dcs.election_us : true;
    return sim->now_us - v->heard_us > sim->dcs.election_us;
}

/* Whoever votes without its former log lets a leader in that lacks what was committed. */
static void lose_committed(struct sim *sim, const struct raft_member *leader)
{
    struct dcs *dcs = &sim->dcs;
    say_line(sim, -1, "etcd: revisions %lld to %lld are lost", (long long)leader->rev + 1,
             (long long)dcs->rev);
    dcs->log = leader->log;
    dcs->rev = leader->rev;
    for (int i = 0; i < HISTORY_MAX; i++)
        if (dcs->history[i].rev > dcs->rev)
            dcs->history[i].rev = 0;
    for (int64_t id = 1; id <= dcs->n_leases; id++)
        if (dcs->lease[id].gone_rev > dcs->rev)
            dcs->lease[id].gone_rev = 0;
    if (dcs_now(sim) == NULL)
        check_broken(sim, "E3", "etcd lost more than the simulation keeps");
}

/* A new raft leader extends every lease by ttl + election timeout. */
static void lead(struct sim *sim, int m)
{
    struct dcs *dcs = &sim->dcs;
    struct raft_member *member = &dcs->member[m];
    dcs->term++;
    if (member->log < dcs->log)
        lose_committed(sim, member);
    for (int v = 0; v < ETCD_MEMBERS; v++) {
        struct raft_member *voter = &dcs->member[v];
        if (v != m && (!members_talk(sim, m, v) || !would_vote(sim, v, m)))
            continue;
        voter->term = dcs->term;
        voter->leader = m;
        voter->leading = v == m;
        voter->heard_us = sim->now_us;
        voter->depose_us = 0;
    }
    for (int i = 0; i < dcs->n_live; i++) {
        int id = dcs->live[i];
        dcs->lease[id].revoking = false;
        member->expiry_us[id] = sim->now_us + dcs->lease[id].ttl_us + dcs->election_us;
    }
    say_line(sim, -1, "etcd: member %d leads, term %llu", m, (unsigned long long)dcs->term);
}

/* By order (etcd's move-leader): the former one knows at once. */
bool dcs_move_leader(struct sim *sim, int to)
{
    int from = dcs_raft_leader(sim);
    struct raft_member *member = &sim->dcs.member[to];
    if (from == NODE_NONE || from == to || !members_talk(sim, from, to) || member->learner ||
        member->log != sim->dcs.log)
        return false;
    for (int m = 0; m < ETCD_MEMBERS; m++)
        if (members_talk(sim, from, m))
            sim->dcs.member[m].heard_us = 0;
    sim->dcs.member[from].leading = false;
    sim->dcs.member[from].depose_us = 0;
    sim->dcs.member[from].heard_us = 0;
    lead(sim, to);
    return true;
}

static void stand(struct sim *sim, int m)
{
    struct raft_member *member = &sim->dcs.member[m];
    if (!member_up(sim, m) || member_stuck(sim, m) || member->leading ||
        sim->now_us - member->heard_us < member->patience_us)
        return;
    int votes = 0;
    for (int v = 0; v < ETCD_MEMBERS; v++)
        votes += would_vote(sim, v, m);
    member->patience_us = patience(sim);
    member->leader = NODE_NONE;
    if (votes > ETCD_MEMBERS / 2)
        lead(sim, m);
    else
        member->heard_us = sim->now_us - sim->dcs.election_us;
}

static void on_late_revoke(struct sim *sim, const struct event *event)
{
    int leader = dcs_raft_leader(sim), from = (int)event->arg[1];
    if (leader == NODE_NONE || (leader != from && !members_talk(sim, leader, from)))
        return;
    dcs_revoke(sim, event->arg[0]);
    dcs_replicate(sim, leader);
}

/* Measured: a leader that was frozen, or whose raft loop hung, revokes the leases that have run out by
 * its own count, although its successor has renewed them. */
static void revoke_by_own_clock(struct sim *sim, int m)
{
    struct dcs *dcs = &sim->dcs;
    const struct raft_member *member = &dcs->member[m];
    if (!rng_chance(&sim->rng, 300) || !dcs_may_expire_early(sim))
        return;
    for (int i = 0; i < dcs->n_live; i++) {
        int id = dcs->live[i];
        if (dcs->lease[id].granted_rev > member->rev || member->expiry_us[id] == 0 ||
            member->expiry_us[id] > sim->now_us)
            continue;
        say_line(sim, -1, "etcd: member %d revokes lease %d by its own clock", m, id);
        struct event event = {
            .fn = on_late_revoke, .host = dcs_host(m), .proc = PROC_ETCD, .arg = { id, m }
        };
        sim_at(sim, rng_range(&sim->rng, MS(1), MS(150)), &event);
    }
}

/* Measured: one that was replaced may answer keepalives for seconds. */
static void step_down(struct sim *sim, int m)
{
    struct dcs *dcs = &sim->dcs;
    struct raft_member *member = &dcs->member[m];
    bool away = !member_up(sim, m) || member_stuck(sim, m);
    bool back = member->was_away && !away;
    member->was_away = away;
    if (!member->leading || away)
        return;
    bool replaced = member->term < dcs->term;
    if (back && replaced)
        revoke_by_own_clock(sim, m);
    bool alone = !dcs_has_quorum(sim, m);
    if (!replaced && !alone) {
        member->heard_us = sim->now_us;
        member->depose_us = 0;
        return;
    }
    if (member->depose_us == 0) {
        int64_t lingers = rng_chance(&sim->rng, 300) ? rng_range(&sim->rng, SECONDS(1), SECONDS(5))
                                                     : rng_range(&sim->rng, 0, MS(600));
        member->depose_us = sim->now_us + lingers;
    }
    if (sim->now_us >= member->depose_us &&
        (replaced || sim->now_us - member->heard_us > dcs->election_us)) {
        member->leading = false;
        member->leader = NODE_NONE;
        member->depose_us = 0;
    }
}

static void heartbeats(struct sim *sim)
{
    struct dcs *dcs = &sim->dcs;
    int leader = dcs_raft_leader(sim);
    if (leader == NODE_NONE)
        return;
    for (int m = 0; m < ETCD_MEMBERS; m++) {
        struct raft_member *member = &dcs->member[m];
        if (m == leader || !member_up(sim, m) || member_stuck(sim, m) || member->leading ||
            !link_up(sim, dcs_host(leader), dcs_host(m)))
            continue;
        member->heard_us = sim->now_us;
        member->leader = leader;
        member->term = dcs->term;
        /* E3: removed, added as a learner, promoted when it has caught up. */
        if (member->learner && member->log == dcs->log && rng_chance(&sim->rng, 50))
            member->learner = false;
    }
    dcs_replicate(sim, leader);
}

/* ---- leases --------------------------------------------------------------------------- */

static void expire(struct sim *sim)
{
    struct dcs *dcs = &sim->dcs;
    int leader = dcs_raft_leader(sim);
    if (leader == NODE_NONE)
        return;
    bool gone = false;
    for (int i = 0; i < dcs->n_live; i++) {
        int id = dcs->live[i];
        if (dcs->member[leader].expiry_us[id] > sim->now_us)
            continue;
        dcs_revoke(sim, id);
        gone = true;
        i--;
    }
    if (gone)
        dcs_replicate(sim, leader);
}

void dcs_tick(struct sim *sim)
{
    for (int m = 0; m < ETCD_MEMBERS; m++)
        step_down(sim, m);
    heartbeats(sim);
    for (int m = 0; m < ETCD_MEMBERS; m++)
        stand(sim, m);
    if (sim->dcs.n_pending > 0)
        dcs_commit_pending(sim);
    /* etcd looks at its leases every 500 ms. */
    if (sim->now_us / MS(100) % 5 == 0)
        expire(sim);
    dcs_deliver_held(sim);
}

void dcs_host_died(struct sim *sim, int host)
{
    struct dcs *dcs = &sim->dcs;
    for (int m = 0; m < ETCD_MEMBERS; m++) {
        if (dcs_host(m) != host)
            continue;
        dcs->member[m].up = false;
        dcs->member[m].leading = false;
        dcs->member[m].leader = NODE_NONE;
        dcs->member[m].depose_us = 0;
        int kept = 0;
        for (int i = 0; i < dcs->n_pending; i++)
            if (dcs->pending[i].leader != m || rng_chance(&sim->rng, 300))
                dcs->pending[kept++] = dcs->pending[i];
        dcs->n_pending = kept;
    }
}
