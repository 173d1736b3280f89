/* Sends what core/plan/dcs_step.h builds to the etcd model, as act/steps_dcs.c does with the real client. */
#include <inttypes.h>
#include <stdio.h>

#include "sidecar/core/rejoin/rejoin.h"
#include "tests/sim/sim.h"

static void resync(struct sim *sim, int i)
{
    sim->node[i].resync = true;
    observe_resync(sim, i);
}

static void on_revoked(struct sim *sim, int i, int64_t ctx, const struct reply *reply)
{
    if (sim->node[i].runner.op != (uint32_t)ctx)
        return;
    resync(sim, i);
    runner_op_done(sim, i, (uint32_t)ctx, reply->code);
}

static void start_revoke(struct sim *sim, int i)
{
    struct node *node = &sim->node[i];
    const struct dcs_step *op = &node->requests.step;
    struct request request = { .kind = REQ_REVOKE,
                               .purpose = FOR_STEP(op->kind),
                               .node = i,
                               .member = dcs_any_member(sim),
                               .lease = op->lease,
                               .timeout_us = MS(mono_diff(op->deadline, node_clock(sim, i))),
                               .done = on_revoked,
                               .ctx = node->runner.op };
    request.late_us = rng_chance(&sim->rng, 150) ? rng_tail(&sim->rng, 0, SECONDS(12)) : 0;
    dcs_send(sim, &request);
    dcs_step_revoke_sent(op, &node->keeper, node_clock(sim, i));
    keeper_run(sim, i);
}

static void failed(struct sim *sim, int i, enum err_code code)
{
    struct node *node = &sim->node[i];
    say_line(sim, i, "  transaction: %s", err_code_name(code));
    if (code == ERR_TIMEOUT)
        resync(sim, i);
    dcs_step_failed(&node->requests.step, &node->keeper, code, node_clock(sim, i));
    keeper_run(sim, i);
}

static void on_txn(struct sim *sim, int i, enum err_code code,
                   const struct lease_acquisition *applied)
{
    struct node *node = &sim->node[i];
    const struct dcs_step *op = &node->requests.step;
    enum step_kind kind = op->kind;
    if (code == ERR_OK) {
        code = dcs_step_applied(op, &node->keeper, &node->machine.run.memory, applied, NULL);
        keeper_run(sim, i);
    } else {
        failed(sim, i, code);
    }
    if (op->revokes)
        start_revoke(sim, i);
    else
        runner_op_done(sim, i, node->runner.op, code);
    if (code == ERR_OK && kind == STEP_CLEAR_SUSPENSION)
        fault_moment(sim, i, AFTER_UNMARKING);
}

/* A process that has died sends nothing more. */
void step_dcs_drop(struct sim *sim, int i)
{
    if (txn_cancel(sim, i, SLOT_STEP) && sim->node[i].alive)
        failed(sim, i, ERR_TIMEOUT);
}

/* arg: the operation, its result, and whether it waits for nosync to be published. */
static void on_soon(struct sim *sim, const struct event *event)
{
    struct node *node = &sim->node[event->host];
    if (node->runner.op != (uint32_t)event->arg[0])
        return;
    if (event->arg[2] != 0 && !node->published.nosync)
        sim_at(sim, MS(10), event);
    else
        runner_op_done(sim, event->host, node->runner.op, (enum err_code)event->arg[1]);
}

void step_dcs_plan_began(struct sim *sim, int i)
{
    struct node *node = &sim->node[i];
    node->requests.plan_revision = node->heard_rev;
}

enum err_code step_dcs_build(struct sim *sim, int i, const struct step *step, struct keeper *keeper,
                             struct dcs_step *ret_op)
{
    const struct node *node = &sim->node[i];
    const struct kv *kv = &node->cache;
    struct mono now = node_clock(sim, i);
    char system_id[32] = "";
    struct dcs_step_input input = {
        .step = step,
        .view = &node->view,
        .memory = &node->machine.run.memory,
        .self = node_name(i),
        .now = now,
        .deadline = step->deadline_ms > 0 ? mono_add(now, step->deadline_ms) : MONO_NEVER,
        .plan_revision = node->requests.plan_revision,
        .config_exists = kv->config.exists,
        .has_value = true,
        .wal_token = rejoin_offers_wal(&node->view) ? "t" : NULL,
    };
    if (kv->initialize.exists) {
        if (kv->initialize.system_id != 0)
            (void)snprintf(system_id, sizeof(system_id), "%" PRIu64, kv->initialize.system_id);
        input.initialize.value = system_id;
        input.initialize.create_revision = kv->initialize.create;
        input.initialize.lease = kv->initialize.lease;
    }
    return dcs_step_begin(ret_op, keeper, &input, NULL);
}

bool step_dcs(struct sim *sim, int i, const struct step *step)
{
    struct node *node = &sim->node[i];
    struct dcs_step *op = &node->requests.step;
    if (!dcs_step_handles_kind(step->kind))
        return false;
    enum err_code code = step_dcs_build(sim, i, step, &node->keeper, op);
    keeper_run(sim, i);
    if (code == ERR_OK && op->txn.n_writes > 0) {
        struct request request = { .purpose = FOR_STEP(step->kind),
                                   .txn = &op->txn,
                                   .given = { .branch = node->seen.branch,
                                              .author = i,
                                              .accepts_loss = node->runner.accepts_loss,
                                              .retake = view_may_reacquire_key(&node->view) ||
                                                        node->view.memory.pause.reclaims } };
        txn_send(sim, i, SLOT_STEP, &request, op->deadline, on_txn);
    } else if (code == ERR_OK && op->revokes) {
        start_revoke(sim, i);
    } else {
        struct event soon = { .fn = on_soon,
                              .host = i,
                              .proc = PROC_SIDECAR,
                              .arg = { node->runner.op, code, op->requests_sync_removal } };
        sim_at(sim, 50, &soon);
    }
    return true;
}
