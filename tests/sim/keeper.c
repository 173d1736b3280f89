/* Runs the product's keeper (core/lease/keeper.h) against the models, as act/lease_keeper.c does against etcd. */
#include "sidecar/core/remote/remote.h"
#include "tests/sim/sim.h"

static void on_timer(struct sim *sim, const struct event *event)
{
    struct node *node = &sim->node[event->host];
    if (node->requests.timer != event->arg[0])
        return;
    keeper_on_timer(&node->keeper, node_clock(sim, event->host));
    keeper_run(sim, event->host);
}

static void on_grant(struct sim *sim, int i, int64_t ctx, const struct reply *reply)
{
    struct node *node = &sim->node[i];
    struct keeper_grant grant = { reply->lease, reply->ttl_s, node->requests.move_grant_sent };
    if (ctx == node->requests.grant) {
        if (grant.id != 0)
            observe_heard(sim, i, sim->now_us - MS(5), reply->rev);
        keeper_on_lease_granted(&node->keeper, &grant, node_clock(sim, i));
    } else if (ctx == node->requests.move_grant) {
        keeper_on_new_lease_granted(&node->keeper, &grant);
    }
    keeper_run(sim, i);
}

static void on_renewal(struct sim *sim, int i, const struct keeper_reply *reply)
{
    struct node *node = &sim->node[i];
    const struct lease_holder holder = { .exists = node->cache.holder.exists,
                                         .race = node->cache.holder.race,
                                         .fencing_suspended = node->cache.holder.lifted,
                                         .mod_revision = node->cache.holder.mod };
    bool leads = node->keeper.lease.owns_key;
    enum lease_verdict verdict =
        keeper_on_renewal_reply(&node->keeper, reply, &holder, node_clock(sim, i));
    if (leads && verdict != LEASE_CONFIRMED && verdict != LEASE_VERDICT_MAX)
        say_line(sim, i, "renewal: %s", lease_verdict_name(verdict));
    keeper_run(sim, i);
}

static void on_moved(struct sim *sim, int i, enum err_code code,
                     const struct lease_acquisition *applied)
{
    keeper_on_key_move_ended(&sim->node[i].keeper, code, applied->revision, applied->now);
    keeper_run(sim, i);
}

/* Returns the request's id. */
static int64_t send_grant(struct sim *sim, int i, int64_t timeout_ms)
{
    struct node *node = &sim->node[i];
    struct request request = { .kind = REQ_GRANT,
                               .node = i,
                               .member = dcs_any_member(sim),
                               .ttl_s = node->keeper.policy.ttl_ms / 1000,
                               .timeout_us = MS(timeout_ms),
                               .done = on_grant,
                               .ctx = ++node->requests.last_id };
    dcs_send(sim, &request);
    return request.ctx;
}

static void send_move(struct sim *sim, int i)
{
    const struct keeper *keeper = &sim->node[i].keeper;
    struct txn txn;
    txn_init(&txn, node_name(i));
    lease_move_txn(&keeper->move, &keeper->lease, &txn);
    txn_send(sim, i, SLOT_MOVE, &(struct request){ .purpose = FOR_MOVE, .txn = &txn },
             mono_add(node_clock(sim, i), keeper->lease.ttl_ms / 4), on_moved);
}

static void cancel_requests(struct sim *sim, int i, const struct keeper_effects *effects)
{
    struct requests *requests = &sim->node[i].requests;
    if (effects->cancel_renewals)
        renew_cancel(sim, i);
    if (effects->cancel_grant)
        requests->grant = 0;
    if (effects->cancel_move_grant)
        requests->move_grant = 0;
    if (effects->cancel_move)
        (void)txn_cancel(sim, i, SLOT_MOVE);
}

static void send_requests(struct sim *sim, int i, const struct keeper_effects *effects)
{
    struct node *node = &sim->node[i];
    struct requests *requests = &node->requests;
    if (effects->prefer_endpoint)
        node->endpoint = requests->replied_member;
    if (effects->retry_endpoint) {
        requests->next_member = requests->replied_member;
        requests->retries = true;
    }
    if (effects->revoke != 0)
        dcs_send(sim, &(struct request){ .kind = REQ_REVOKE,
                                         .node = i,
                                         .member = dcs_any_member(sim),
                                         .lease = effects->revoke });
    if (effects->grant)
        requests->grant = send_grant(sim, i, node->keeper.policy.ttl_ms / 4);
    if (effects->move_grant) {
        requests->move_grant_sent = node_clock(sim, i);
        requests->move_grant = send_grant(sim, i, node->keeper.lease.ttl_ms / 4);
    }
    if (effects->move)
        send_move(sim, i);
    if (effects->renew != KEEPER_NO_RENEWAL)
        renew_start(sim, i, effects->renew == KEEPER_FIRST_ATTEMPT, on_renewal);
}

void keeper_run(struct sim *sim, int i)
{
    struct node *node = &sim->node[i];
    struct keeper *keeper = &node->keeper;
    const struct keeper_effects effects = keeper_take_effects(keeper);
    if (effects.moved)
        say_line(sim, i, "lease: the key moved to one of %lld ms", (long long)keeper->granted_ms);
    if (effects.send_deadline)
        guard_offer(sim, i, effects.deadline,
                    (struct guard_cookie){ keeper->cookie_lease, keeper->cookie_create },
                    keeper->short_lease.halt);
    cancel_requests(sim, i, &effects);
    send_requests(sim, i, &effects);
    if (effects.arm) {
        node->requests.timer = ++node->requests.last_id;
        struct event timer = {
            .fn = on_timer, .host = i, .proc = PROC_SIDECAR, .arg = { node->requests.timer }
        };
        sim_at(sim, MS(mono_diff(effects.timer, node_clock(sim, i))), &timer);
    }
    if (effects.changed)
        node_wake(sim, i);
}

void keeper_start(struct sim *sim, int i)
{
    sim->node[i].endpoint = dcs_any_member(sim);
    keeper_init(&sim->node[i].keeper, &(struct keeper_policy){ .ttl_ms = sim->ttl_ms },
                node_clock(sim, i));
    keeper_run(sim, i);
}

void keeper_before_cycle(struct sim *sim, int i)
{
    struct node *node = &sim->node[i];
    const struct policy *policy = &node->view.policy;
    bool lifted = node->guard_seen.fencing_suspended && sim->guard[i].alive;
    keeper_set_ttl(&node->keeper, policy->ttl_ms, node->view.now);
    keeper_set_fencing_suspended(&node->keeper, lifted, lifted && policy->pause, node->view.now);
    keeper_run(sim, i);
}

void keeper_after_cycle(struct sim *sim, int i)
{
    struct node *node = &sim->node[i];
    keeper_set_standby_leader(&node->keeper, standby_cluster_needs_no_deadline(&node->view));
    keeper_suspend_renewal(&node->keeper, node->machine.guard.renewal_suspended, node->view.now);
    keeper_note_sidecar_progress(&node->keeper, node->view.now);
    keeper_run(sim, i);
}
