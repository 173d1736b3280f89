/* Sends the requests of one lease renewal, in the order that cluster/lease_sequence.h gives. */
#include "etcd/renewal.h"

#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/clock.h"
#include "base/mem.h"
#include "cluster/lease_sequence.h"
#include "etcd_internal.h"

struct etcd_renewal {
    struct etcd *etcd;
    struct etcd_call *call; /* the request in progress */
    etcd_renewal_fn *done;
    void *arg;
    char *leader_key;
    char *txn_body; /* NULL: a read ends the sequence */
    int64_t lease;
    int endpoint;
    struct mono deadline;
    struct lease_sequence sequence;
    struct etcd_renewal_result result;
};

static struct etcd_options request_options(const struct etcd_renewal *renewal)
{
    int64_t left = mono_diff(renewal->deadline, loop_now(renewal->etcd->loop));
    return (struct etcd_options){ .timeout_ms = left > 1 ? left : 1,
                                  .endpoint = renewal->endpoint };
}

static void finish_renewal(struct etcd_renewal *renewal, const struct etcd_outcome *outcome)
{
    renewal->call = etcd_call_free(renewal->call);
    const struct lease_renewal *seen = &renewal->sequence.renewal;
    struct etcd_renewal_result result = renewal->result;
    result.outcome = *outcome;
    result.complete = seen->complete;
    result.sent = seen->sent;
    result.member_id = seen->member_id;
    result.term_before = seen->term_before;
    result.term_keepalive = seen->term_keepalive;
    result.term_read = seen->term_read;
    result.keepalive_ttl_s = seen->keepalive_ttl_s;
    renewal->done(renewal->arg, &result);
}

/* Fails a renewal whose requests were answered by different etcd members, because their replies do
 * not prove that the lease was extended (L1). */
static void fail_member_changed(struct etcd_renewal *renewal, const struct etcd_outcome *outcome)
{
    struct etcd_outcome broken = *outcome;
    broken.code = ERR_CONFLICT;
    broken.failure = ETCD_FAIL_OTHER;
    broken.error = "the endpoint is served by more than one etcd member";
    finish_renewal(renewal, &broken);
}

static void record_leader_key(struct etcd_renewal_result *result, const struct etcd_kv *kv)
{
    result->key_exists = true;
    text_copy(result->key_value, sizeof(result->key_value), kv->value);
    result->key_lease = kv->lease;
    result->key_create_revision = kv->create_revision;
    result->key_mod_revision = kv->mod_revision;
}

static void send_next_request(struct etcd_renewal *renewal);

/* Records a reply, then sends the next request or finishes the renewal. `key` is the leader key, or
 * NULL if the reply does not contain it. */
static void advance_renewal(struct etcd_renewal *renewal, const struct etcd_outcome *outcome,
                            struct lease_reply reply, const struct etcd_kv *key)
{
    if (outcome->code != ERR_OK) {
        finish_renewal(renewal, outcome);
        return;
    }
    reply.member_id = outcome->header.member_id;
    reply.term = outcome->header.raft_term;
    lease_sequence_record_reply(&renewal->sequence, &reply);
    if (renewal->sequence.stage == LEASE_OTHER_MEMBER) {
        fail_member_changed(renewal, outcome);
    } else if (renewal->sequence.stage == LEASE_COMPLETE) {
        renewal->result.revision = outcome->header.revision;
        if (key != NULL)
            record_leader_key(&renewal->result, key);
        finish_renewal(renewal, outcome);
    } else {
        send_next_request(renewal);
    }
}

static void on_range_reply(void *arg, const struct etcd_range_result *result)
{
    advance_renewal(arg, &result->outcome, (struct lease_reply){ 0 },
                    result->n_kvs > 0 ? &result->kvs[0] : NULL);
}

static void on_keepalive_reply(void *arg, const struct etcd_lease_result *result)
{
    advance_renewal(arg, &result->outcome,
                    (struct lease_reply){ .sent = result->sent, .ttl_s = result->ttl_s }, NULL);
}

static void on_txn_reply(void *arg, const struct etcd_txn_result *result)
{
    struct etcd_renewal *renewal = arg;
    static const struct etcd_txn_response none;
    if (result->outcome.failure == ETCD_FAIL_NO_SPACE) {
        renewal->result.no_space = true;
        send_next_request(renewal);
        return;
    }
    renewal->result.txn_succeeded = result->succeeded;
    const struct etcd_txn_response *last =
        result->n_responses > 0 ? &result->responses[result->n_responses - 1] : &none;
    advance_renewal(renewal, &result->outcome, (struct lease_reply){ 0 },
                    last->n_kvs > 0 ? &last->kvs[0] : NULL);
}

static void send_next_request(struct etcd_renewal *renewal)
{
    struct etcd *etcd = renewal->etcd;
    enum lease_stage stage = renewal->sequence.stage;
    struct etcd_range range = { .key = renewal->leader_key };
    renewal->call = etcd_call_free(renewal->call);
    if (stage == LEASE_KEEP_ALIVE)
        renewal->call = etcd_lease_keepalive(etcd, renewal->lease, request_options(renewal),
                                             on_keepalive_reply, renewal);
    else if (stage == LEASE_READ_KEY && renewal->txn_body != NULL && !renewal->result.no_space)
        renewal->call =
            txn_send_body(etcd, renewal->txn_body, request_options(renewal), on_txn_reply, renewal);
    else
        renewal->call = etcd_range(etcd, &range, request_options(renewal), on_range_reply, renewal);
}

struct etcd_renewal *etcd_renewal_start(struct etcd *etcd, const struct etcd_renewal_spec *spec,
                                        etcd_renewal_fn *done, void *arg)
{
    struct etcd_renewal *renewal = mem_struct(struct etcd_renewal);
    renewal->etcd = etcd;
    renewal->done = done;
    renewal->arg = arg;
    renewal->leader_key = mem_strdup(spec->leader_key);
    renewal->lease = spec->lease;
    renewal->endpoint = spec->endpoint;
    renewal->deadline = mono_add(clock_mono(), spec->timeout_ms);
    renewal->txn_body = spec->txn != NULL ? txn_body(spec->txn) : NULL;
    renewal->sequence = lease_sequence_begin(spec->known_member_id, spec->known_term);
    send_next_request(renewal);
    return renewal;
}

struct etcd_renewal *etcd_renewal_free(struct etcd_renewal *renewal)
{
    if (renewal == NULL)
        return NULL;
    etcd_call_free(renewal->call);
    free(renewal->leader_key);
    free(renewal->txn_body);
    free(renewal);
    return NULL;
}
