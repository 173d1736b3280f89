/* Carries renewal attempts to the etcd model and back, as act/renewals.c does with the real client. The
 * order of the requests is cluster/lease_sequence.h's. */
#include "tests/sim/sim.h"

static void on_reply(struct sim *sim, int i, int64_t ctx, const struct reply *reply);

static void send_next(struct sim *sim, int i, struct attempt *attempt)
{
    enum lease_stage stage = attempt->sequence.stage;
    struct request request = { .kind = REQ_READ,
                               .purpose = FOR_RENEWAL,
                               .node = i,
                               .member = attempt->member,
                               .timeout_us = attempt->deadline_us - sim->now_us,
                               .done = on_reply,
                               .ctx = attempt->id };
    if (stage == LEASE_KEEP_ALIVE) {
        request.kind = REQ_KEEPALIVE;
        request.lease = sim->node[i].keeper.lease.id;
    } else if (stage == LEASE_READ_KEY && attempt->txn.n_compares > 0) {
        request.kind = REQ_TXN;
        request.txn = &attempt->txn;
        request.given = attempt->given;
    }
    attempt->sent = node_clock(sim, i);
    dcs_send(sim, &request);
}

/* The reply tells the leader key. */
static void read_key(struct sim *sim, int i, const struct kv *kv, struct lease_renewal *renewal)
{
    renewal->key_exists = kv->leader.exists;
    renewal->key_lease = kv->leader.lease;
    renewal->key_create_revision = kv->leader.create;
    renewal->key_mod_revision = kv->leader.mod;
    if (!kv->leader.exists)
        observe_no_leader(sim, i, kv->rev);
}

static void finish(struct sim *sim, int i, struct attempt *attempt, const struct reply *reply)
{
    struct node *node = &sim->node[i];
    struct keeper_reply result = { .renewal = attempt->sequence.renewal,
                                   .txn_succeeded = reply->txn_ok };
    const struct kv *kv = result.renewal.complete ? dcs_at(sim, reply->rev) : NULL;
    result.renewal.complete = kv != NULL; /* the model keeps only recent revisions */
    result.renewal.renewal_record_ms = attempt->txn.renewal_record.lease.ttl_ms;
    node->requests.replied_member = attempt->member;
    node->requests.known_term[attempt->member] = kv != NULL ? reply->term : 0;
    if (kv != NULL) {
        observe_heard(sim, i, attempt->began_us, reply->rev);
        read_key(sim, i, kv, &result.renewal);
    }
    attempt->id = 0;
    attempt->done(sim, i, &result);
    if (kv != NULL && node->keeper.lease.owns_key && result.renewal.term_keepalive != reply->term)
        fault_moment(sim, i, AFTER_ELECTION);
}

static void on_reply(struct sim *sim, int i, int64_t ctx, const struct reply *reply)
{
    struct attempt *attempt = NULL;
    for (int at = 0; at < KEEPER_ATTEMPTS; at++)
        if (sim->node[i].requests.attempt[at].id == ctx)
            attempt = &sim->node[i].requests.attempt[at];
    if (attempt == NULL)
        return;
    if (reply->code == ERR_OK)
        lease_sequence_record_reply(&attempt->sequence,
                                    &(struct lease_reply){ .member_id = (uint64_t)reply->member + 1,
                                                           .term = reply->term,
                                                           .sent = attempt->sent,
                                                           .ttl_s = reply->ttl_s });
    if (reply->code != ERR_OK || attempt->sequence.stage >= LEASE_COMPLETE)
        finish(sim, i, attempt, reply);
    else
        send_next(sim, i, attempt);
}

/* S7: what /sync has confirmed, where that is news. */
static void add_confirmed(const struct node *node, struct attempt *attempt)
{
    const struct view *view = &node->view;
    const struct kv *kv = &node->cache;
    lsn_t lsn =
        node->keeper.skips_confirmed ? LSN_NONE : confirmed_lsn_to_publish(&node->boundaries, view);
    if (lsn == LSN_NONE)
        return;
    txn_put_confirmed_position(&attempt->txn, view->dcs.sync.mod_revision,
                               kv->confirmed.exists ? kv->confirmed.mod : 0);
    attempt->given = (struct given){ .branch = node->seen.branch, .lsn = lsn };
}

void renew_start(struct sim *sim, int i, bool first, renew_done_fn *done)
{
    struct node *node = &sim->node[i];
    struct requests *requests = &node->requests;
    const struct lease *lease = &node->keeper.lease;
    if (first) /* other requests change the client's current endpoint now and then */
        requests->next_member = rng_chance(&sim->rng, 100) ? dcs_any_member(sim) : node->endpoint;
    int member = requests->next_member;
    requests->next_member = (member + 1) % ETCD_MEMBERS;
    uint64_t term = requests->known_term[member];
    struct attempt *attempt = &requests->attempt[0]; /* an unused one, or else the oldest */
    for (int at = 0; at < KEEPER_ATTEMPTS; at++) {
        if (requests->attempt[at].id != 0 && !requests->retries)
            term = 0;
        if (requests->attempt[at].id < attempt->id)
            attempt = &requests->attempt[at];
    }
    requests->retries = false;
    attempt->id = ++requests->last_id;
    attempt->member = member;
    attempt->began_us = sim->now_us;
    attempt->deadline_us = sim->now_us + MS(keeper_attempt_timeout_ms(lease));
    attempt->done = done;
    attempt->sequence = lease_sequence_begin((uint64_t)member + 1, term);
    txn_init(&attempt->txn, node_name(i));
    if (lease->owns_key) {
        txn_add_renewal(&attempt->txn, lease, node_clock(sim, i));
        add_confirmed(node, attempt);
    }
    send_next(sim, i, attempt);
}

void renew_cancel(struct sim *sim, int i)
{
    for (int at = 0; at < KEEPER_ATTEMPTS; at++)
        sim->node[i].requests.attempt[at].id = 0;
}
