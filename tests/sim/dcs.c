/* Requests to etcd: their way to the raft leader, commits, answers, watches. */
#include "tests/sim/dcs.h"

#include <string.h>

#include "tests/sim/dcs_internal.h"
#include "tests/sim/faults.h"
#include "tests/sim/sim.h"

int dcs_host(int member)
{
    return member == ETCD_MEMBERS - 1 ? WITNESS : member;
}

const struct kv *dcs_at(const struct sim *sim, int64_t rev)
{
    const struct kv *kv = &sim->dcs.history[rev % HISTORY_MAX];
    return kv->rev == rev ? kv : NULL;
}

const struct kv *dcs_now(const struct sim *sim)
{
    return dcs_at(sim, sim->dcs.rev);
}

int dcs_any_member(struct sim *sim)
{
    return (int)rng_range(&sim->rng, 0, ETCD_MEMBERS - 1);
}

bool dcs_may_expire_early(const struct sim *sim)
{
    return sim->focus == NULL || !sim->focus->exact_expiry;
}

bool member_up(const struct sim *sim, int m)
{
    return sim->dcs.member[m].up && sim_lives(sim, dcs_host(m), PROC_ETCD);
}

bool member_stuck(const struct sim *sim, int m)
{
    return sim->now_us < sim->dcs.member[m].stuck_us;
}

bool members_talk(const struct sim *sim, int a, int b)
{
    return member_up(sim, a) && member_up(sim, b) && !member_stuck(sim, a) &&
           !member_stuck(sim, b) && link_up(sim, dcs_host(a), dcs_host(b)) &&
           link_up(sim, dcs_host(b), dcs_host(a));
}

bool dcs_has_quorum(const struct sim *sim, int leader)
{
    const struct raft_member *l = &sim->dcs.member[leader];
    if (!l->leading || l->term != sim->dcs.term || !member_up(sim, leader))
        return false;
    int n = 0;
    for (int m = 0; m < ETCD_MEMBERS; m++)
        n += m == leader || (members_talk(sim, leader, m) && !sim->dcs.member[m].learner &&
                             sim->dcs.member[m].term <= l->term);
    return n > ETCD_MEMBERS / 2;
}

int dcs_raft_leader(const struct sim *sim)
{
    for (int m = 0; m < ETCD_MEMBERS; m++)
        if (dcs_has_quorum(sim, m))
            return m;
    return NODE_NONE;
}

/* ---- answers -------------------------------------------------------------------------- */

static void on_reply(struct sim *sim, const struct event *event)
{
    struct call *call = &sim->dcs.call[event->arg[0]];
    if (call->generation != (uint32_t)event->arg[1] || call->answered)
        return;
    call->answered = true;
    call->request.done(sim, call->request.node, call->request.ctx, &call->reply);
}

static void on_timeout(struct sim *sim, const struct event *event)
{
    struct call *call = &sim->dcs.call[event->arg[0]];
    if (call->generation != (uint32_t)event->arg[1] || call->answered)
        return;
    call->answered = true;
    struct reply reply = { .code = ERR_TIMEOUT, .member = call->request.member };
    call->request.done(sim, call->request.node, call->request.ctx, &reply);
}

void dcs_answer(struct sim *sim, uint32_t slot, int leader)
{
    struct call *call = &sim->dcs.call[slot];
    int m = call->request.member;
    if (call->request.done == NULL || (m != leader && !members_talk(sim, m, leader)))
        return;
    call->reply.member = m;
    call->reply.term = sim->dcs.member[m].term;
    struct event event = { .fn = on_reply,
                           .host = call->request.node,
                           .proc = PROC_SIDECAR,
                           .arg = { slot, call->generation } };
    net_send(sim, dcs_host(m), &event);
}

/* ---- watches -------------------------------------------------------------------------- */

static void on_watch(struct sim *sim, const struct event *event)
{
    struct node *node = &sim->node[event->host];
    int64_t rev = event->arg[0];
    node->watch_coming = false;
    if (node->watch != (int)event->arg[1])
        return;
    observe_dcs(sim, event->host, rev);
    if (node->watch_rev > rev)
        dcs_watch_send(sim, event->host);
}

void dcs_watch_send(struct sim *sim, int to)
{
    struct node *node = &sim->node[to];
    if (!node->alive || node->watch == NODE_NONE || !member_up(sim, node->watch) ||
        sim->dcs.stall.stalled)
        return;
    node->watch_rev = sim->dcs.member[node->watch].rev;
    if (node->watch_coming || !link_up(sim, dcs_host(node->watch), to))
        return;
    int64_t late_us = source_delay_us(sim, to, SOURCE_WATCH);
    if (late_us < 0)
        return;
    node->watch_coming = true;
    struct event event = {
        .fn = on_watch, .host = to, .proc = PROC_SIDECAR, .arg = { node->watch_rev, node->watch }
    };
    /* One stream: delayed, never lost. */
    sim_at(sim, late_us + rng_range(&sim->rng, 150, 900) + rng_tail(&sim->rng, 0, sim->delay_us),
           &event);
}

/* ---- the leader executes -------------------------------------------------------------- */

static void lease_kept_alive(struct sim *sim, struct call *call, int leader)
{
    struct dcs *dcs = &sim->dcs;
    struct raft_member *l = &dcs->member[leader];
    int64_t id = call->request.lease;
    const struct lease_model *lease = &dcs->lease[id];
    bool known = lease->granted_rev <= l->rev && (lease->gone_rev == 0 || lease->gone_rev > l->rev);
    if (!known || l->expiry_us[id] <= sim->now_us) {
        call->reply.ttl_s = 0;
        return;
    }
    l->expiry_us[id] = sim->now_us + lease->ttl_us;
    call->reply.ttl_s = lease->ttl_us / 1000000;
}

static void lease_asked(struct sim *sim, struct call *call, int leader)
{
    struct dcs *dcs = &sim->dcs;
    struct raft_member *l = &dcs->member[leader];
    const struct lease_model *lease = &dcs->lease[call->request.lease];
    bool known = lease->granted_rev <= l->rev && (lease->gone_rev == 0 || lease->gone_rev > l->rev);
    call->reply.ttl_s = known ? 1 : -1;
    call->reply.rev = l->rev;
}

static void lease_granted(struct sim *sim, struct call *call, int leader)
{
    struct dcs *dcs = &sim->dcs;
    if (dcs->n_leases + 1 >= LEASES_MAX)
        return;
    int64_t id = ++dcs->n_leases;
    dcs->lease[id] =
        (struct lease_model){ .ttl_us = SECONDS(call->request.ttl_s), .granted_rev = dcs->rev };
    for (int m = 0; m < ETCD_MEMBERS; m++)
        dcs->member[m].expiry_us[id] = 0;
    dcs->member[leader].expiry_us[id] = sim->now_us + dcs->lease[id].ttl_us;
    dcs->live[dcs->n_live++] = (int)id;
    dcs->log++;
    call->reply.lease = id;
    call->reply.ttl_s = call->request.ttl_s;
    call->reply.rev = dcs->rev;
}

static void commit_txn(struct sim *sim, struct call *call)
{
    enum err_code code = dcs_apply(sim, &call->request);
    call->reply.txn_ok = code == ERR_OK;
    call->reply.code = code == ERR_CONFLICT ? ERR_OK : code;
    if (code == ERR_OK)
        fault_watch_applied(sim, &call->request);
}

/* Needs a quorum. */
static void commit(struct sim *sim, uint32_t slot, int leader)
{
    struct call *call = &sim->dcs.call[slot];
    call->reply.txn_ok = true;
    switch (call->request.kind) {
    case REQ_READ:
        call->reply.rev = sim->dcs.rev;
        break;
    case REQ_GRANT:
        lease_granted(sim, call, leader);
        break;
    case REQ_REVOKE:
        dcs_revoke(sim, call->request.lease);
        call->reply.rev = sim->dcs.rev;
        break;
    case REQ_TXN:
        commit_txn(sim, call);
        call->reply.rev = sim->dcs.rev;
        break;
    case REQ_PUT_MEMBER:
        call->reply.code = dcs_put_member(sim, &call->request);
        call->reply.rev = sim->dcs.rev;
        break;
    case REQ_KEEPALIVE:
    case REQ_TTL:
        break;
    }
    dcs_replicate(sim, leader);
    dcs_answer(sim, slot, leader);
    dcs_deliver_held(sim);
}

void dcs_commit_pending(struct sim *sim)
{
    struct dcs *dcs = &sim->dcs;
    int kept = 0, n = dcs->n_pending;
    for (int i = 0; i < n; i++) {
        struct pending p = dcs->pending[i];
        struct call *call = &dcs->call[p.slot];
        if (call->generation != p.generation)
            continue;
        bool replaced = p.term < dcs->term;
        if (!replaced && dcs_has_quorum(sim, p.leader)) {
            commit(sim, p.slot, p.leader);
            continue;
        }
        /* Another leader's log replaces ours; what is not in it yet is asked of that leader. */
        bool asked_again = call->request.kind == REQ_READ || p.queued;
        int now = dcs->member[call->request.member].leader;
        if (replaced && asked_again && now != NODE_NONE && dcs_has_quorum(sim, now))
            commit(sim, p.slot, now);
        else if (!replaced || asked_again)
            dcs->pending[kept++] = p;
    }
    dcs->n_pending = kept;
}

static void on_exec(struct sim *sim, const struct event *event)
{
    struct dcs *dcs = &sim->dcs;
    uint32_t slot = (uint32_t)event->arg[0];
    struct call *call = &dcs->call[slot];
    int leader = (int)event->arg[2];
    const struct raft_member *l = &dcs->member[leader];
    if (call->generation != (uint32_t)event->arg[1] || !l->leading)
        return;
    if (call->request.kind == REQ_KEEPALIVE || call->request.kind == REQ_TTL) {
        if (call->request.kind == REQ_KEEPALIVE)
            lease_kept_alive(sim, call, leader);
        else
            lease_asked(sim, call, leader);
        dcs_answer(sim, slot, leader);
        return;
    }
    if (dcs_has_quorum(sim, leader)) {
        commit(sim, slot, leader);
        return;
    }
    if (dcs->n_pending < PENDING_MAX)
        dcs->pending[dcs->n_pending++] = (struct pending){ .leader = leader,
                                                           .queued = member_stuck(sim, leader),
                                                           .term = l->term,
                                                           .slot = slot,
                                                           .generation = call->generation };
}

static void on_request(struct sim *sim, const struct event *event);

/* Kept on its way by somebody in between. */
static void on_late(struct sim *sim, const struct event *event)
{
    struct event now = *event;
    now.fn = on_request;
    sim_at(sim, event->arg[2], &now);
}

static void on_request(struct sim *sim, const struct event *event)
{
    struct dcs *dcs = &sim->dcs;
    uint32_t slot = (uint32_t)event->arg[0];
    const struct call *call = &dcs->call[slot];
    if (call->generation != (uint32_t)event->arg[1])
        return;
    int m = call->request.member;
    int leader = dcs->member[m].leader;
    if (!dcs->member[m].up || leader == NODE_NONE)
        return;
    if (leader != m && !members_talk(sim, m, leader))
        return;
    struct event exec = { .fn = on_exec,
                          .host = dcs_host(leader),
                          .proc = PROC_ETCD,
                          .arg = { slot, call->generation, leader } };
    sim_at(sim, rng_range(&sim->rng, 200, 2500) + (leader == m ? 0 : 400), &exec);
}

void dcs_deliver_held(struct sim *sim)
{
    struct dcs *dcs = &sim->dcs;
    int kept = 0;
    for (int i = 0; i < dcs->n_held; i++) {
        struct held held = dcs->held[i];
        const struct call *call = &dcs->call[held.slot];
        if (call->generation != held.generation || sim->healed_us != 0)
            continue;
        if (sim->now_us < held.not_before_us || !dcs_compares_hold(dcs_now(sim), &call->txn)) {
            dcs->held[kept++] = held;
            continue;
        }
        say_line(sim, call->request.node, "network: a held transaction arrives");
        struct event event = { .fn = on_request,
                               .host = dcs_host(call->request.member),
                               .proc = PROC_ETCD,
                               .arg = { held.slot, held.generation } };
        sim_at(sim, 0, &event);
    }
    dcs->n_held = kept;
}

static void transmit(struct sim *sim, uint32_t slot)
{
    struct dcs *dcs = &sim->dcs;
    const struct call *call = &dcs->call[slot];
    const struct request *request = &call->request;
    bool refreshes_table = request->kind == REQ_PUT_MEMBER ||
                           (request->kind == REQ_READ && request->purpose != FOR_RENEWAL);
    if (dcs->stall.stalled && refreshes_table)
        return;
    if ((request->kind == REQ_KEEPALIVE && request->node == dcs->drops_keepalives_of) ||
        (request->kind == REQ_PUT_MEMBER && request->node == dcs->drops_member_key_of))
        return;
    int64_t late_us = focus_late_us(sim->focus, &sim->rng, request);
    if (late_us > 0 && sim->focus->holds) {
        if (sim->healed_us == 0 && dcs->n_held < HELD_MAX) {
            dcs->held[dcs->n_held++] =
                (struct held){ slot, call->generation, sim->now_us + late_us };
            return;
        }
        late_us = 0;
    }
    if (late_us == 0)
        late_us = request->late_us;
    struct event event = {
        .fn = late_us > 0 ? on_late : on_request,
        .host = dcs_host(request->member),
        .proc = PROC_ETCD,
        .arg = { slot, call->generation, late_us },
    };
    if (request->node == NODE_NONE)
        sim_at(sim, 500, &event);
    else
        net_send(sim, request->node, &event);
}

void dcs_send(struct sim *sim, const struct request *request)
{
    struct dcs *dcs = &sim->dcs;
    uint32_t slot = dcs->next_call++ % CALLS_MAX;
    struct call *call = &dcs->call[slot];
    call->generation++;
    call->answered = false;
    call->request = *request;
    if (request->kind == REQ_TXN) {
        call->txn = *request->txn;
        call->request.txn = &call->txn;
    }
    call->reply = (struct reply){ .code = ERR_OK, .member = request->member };
    transmit(sim, slot);
    struct event timeout = { .fn = on_timeout,
                             .host = request->node,
                             .proc = PROC_SIDECAR,
                             .arg = { slot, call->generation } };
    if (request->done != NULL)
        sim_at(sim, request->timeout_us, &timeout);
}
