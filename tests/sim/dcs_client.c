/* Sends a transaction until it has a result. What the replies mean is core/plan/txn_result.h's. */
#include "tests/sim/dcs_internal.h"

static void on_reply(struct sim *sim, int i, int64_t ctx, const struct reply *reply);

static struct txn_call *call_with(struct node *node, int64_t id)
{
    for (int slot = 0; slot < TXN_SLOTS; slot++)
        if (node->requests.call[slot].id == id)
            return &node->requests.call[slot];
    return NULL;
}

static void send_attempt(struct sim *sim, int i, struct txn_call *call)
{
    call->sent_us = sim->now_us;
    call->request.ctx = call->id = ++sim->node[i].requests.last_id;
    call->request.member = dcs_any_member(sim);
    call->request.timeout_us = MS(txn_attempt_timeout_ms(&call->attempts, node_clock(sim, i)));
    dcs_send(sim, &call->request);
}

static void on_retry(struct sim *sim, const struct event *event)
{
    struct txn_call *call = call_with(&sim->node[event->host], event->arg[0]);
    if (call != NULL)
        send_attempt(sim, event->host, call);
}

static int64_t applied_at(const struct sim *sim, const struct txn_call *call, int64_t rev)
{
    const struct kv *kv = dcs_at(sim, rev);
    struct txn_found found[TXN_WRITES_MAX] = { 0 };
    if (kv == NULL)
        return 0;
    for (size_t at = 0; at < call->txn.n_writes; at++)
        found[at] = dcs_found(kv, &call->request, &call->txn.writes[at]);
    return txn_earlier_attempt_revision(&call->attempts, found, call->txn.n_writes);
}

static void on_reply(struct sim *sim, int i, int64_t ctx, const struct reply *reply)
{
    struct txn_call *call = call_with(&sim->node[i], ctx);
    struct lease_acquisition applied = { .now = node_clock(sim, i) };
    if (call == NULL)
        return;
    if (reply->code != ERR_OK) {
        struct mono next = txn_attempt_failed(&call->attempts, reply->code, applied.now);
        if (!mono_is_never(next)) {
            struct event retry = {
                .fn = on_retry, .host = i, .proc = PROC_SIDECAR, .arg = { ctx }
            };
            sim_at(sim, MS(mono_diff(next, applied.now)), &retry);
            return;
        }
        call->id = 0;
        call->done(sim, i, txn_final_error(&call->attempts, reply->code), &applied);
        return;
    }
    observe_dcs(sim, i, reply->rev);
    observe_heard(sim, i, call->sent_us, reply->rev);
    applied.revision = reply->txn_ok ? reply->rev : applied_at(sim, call, reply->rev);
    if (reply->txn_ok && !call->attempts.in_doubt) {
        applied.term = reply->term;
        applied.member_id = (uint64_t)reply->member + 1;
    }
    call->id = 0;
    call->done(sim, i, applied.revision != 0 ? ERR_OK : ERR_CONFLICT, &applied);
}

void txn_send(struct sim *sim, int i, enum txn_slot slot, const struct request *request,
              struct mono deadline, txn_done_fn *done)
{
    struct txn_call *call = &sim->node[i].requests.call[slot];
    call->attempts = (struct txn_attempts){ .deadline = deadline };
    call->txn = *request->txn;
    call->done = done;
    call->request = (struct request){ .kind = REQ_TXN,
                                      .purpose = request->purpose,
                                      .node = i,
                                      .txn = &call->txn,
                                      .given = request->given,
                                      .done = on_reply };
    send_attempt(sim, i, call);
}

bool txn_cancel(struct sim *sim, int i, enum txn_slot slot)
{
    struct txn_call *call = &sim->node[i].requests.call[slot];
    bool under_way = call->id != 0;
    call->id = 0;
    return under_way;
}
