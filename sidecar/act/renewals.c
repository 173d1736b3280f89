#include "sidecar/act/renewals.h"

#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "cluster/keys.h"
#include "etcd/renewal.h"
#include "sidecar/act/txn_wire.h"

struct attempt {
    struct renewals *renewals;
    struct etcd_renewal *renewal; /* NULL: not in progress */
    int endpoint;
    struct mono began;
    char *confirmed; /* the confirmed position being written (S7); NULL: none */
    int64_t recorded_ttl_ms;
};

/* An endpoint's last reply, which supplies the Raft term from before the keepalive (L1). */
struct last_reply {
    uint64_t member_id;
    uint64_t term;
};

struct renewals {
    struct etcd *etcd;
    struct cluster *cluster;
    renewals_fn *done;
    void *arg;
    int next_endpoint;
    int replied_endpoint;
    bool retries; /* the next attempt follows a complete reply from the same endpoint */
    bool denied;  /* etcd rejected the last attempt's credentials or role, and that was logged */
    struct last_reply last[LIMIT_ENDPOINTS];
    struct attempt attempts[KEEPER_ATTEMPTS];
};

/* --- replies --- */

/* Caches the keys from a renewal's reply, which is safe because the reply is linearizable. */
static void update_cluster_cache(const struct attempt *attempt,
                                 const struct etcd_renewal_result *result)
{
    struct cluster *cluster = attempt->renewals->cluster;
    cluster_record_response(cluster, attempt->began, result->revision, result->term_read);
    if (result->key_exists)
        cluster_cache_key(cluster, &(struct etcd_kv){
                                       .key = KEY_LEADER,
                                       .value = result->key_value,
                                       .value_len = strlen(result->key_value),
                                       .create_revision = result->key_create_revision,
                                       .mod_revision = result->key_mod_revision,
                                       .lease = result->key_lease,
                                   });
    else
        cluster_cache_absence(cluster, KEY_LEADER, result->revision);
    if (attempt->confirmed != NULL && result->txn_succeeded)
        cluster_cache_write(cluster, KEY_CONFIRMED, attempt->confirmed, result->revision, 0);
}

static void log_access_denied(struct renewals *renewals, const struct etcd_outcome *outcome)
{
    bool denied = outcome->failure == ETCD_FAIL_LOGIN || outcome->failure == ETCD_FAIL_PERMISSION;
    if (denied && !renewals->denied)
        log_error("lease: etcd denied access: %s; check etcd3.username, etcd3.password and that "
                  "user's role",
                  outcome->error);
    renewals->denied = denied;
}

static void on_result(void *arg, const struct etcd_renewal_result *result)
{
    struct attempt *attempt = arg;
    struct renewals *renewals = attempt->renewals;
    const struct keeper_reply reply = {
        .renewal = { .complete = result->complete,
                     .sent = result->sent,
                     .term_before = result->term_before,
                     .term_keepalive = result->term_keepalive,
                     .term_read = result->term_read,
                     .member_id = result->member_id,
                     .keepalive_ttl_s = result->keepalive_ttl_s,
                     .renewal_record_ms = attempt->recorded_ttl_ms,
                     .key_exists = result->key_exists,
                     .key_lease = result->key_lease,
                     .key_create_revision = result->key_create_revision,
                     .key_mod_revision = result->key_mod_revision },
        .txn_succeeded = result->txn_succeeded,
        .no_space = result->no_space,
    };
    renewals->replied_endpoint = attempt->endpoint;
    renewals->last[attempt->endpoint] = (struct last_reply){ 0 };
    log_access_denied(renewals, &result->outcome);
    if (result->complete) {
        renewals->last[attempt->endpoint] =
            (struct last_reply){ .member_id = result->member_id, .term = result->term_read };
        update_cluster_cache(attempt, result);
    } else {
        log_debug("lease: renewal on endpoint %d failed: %s", attempt->endpoint,
                  result->outcome.error);
    }
    attempt->renewal = etcd_renewal_free(attempt->renewal); /* also frees `result` */
    renewals->done(renewals->arg, &reply);
}

/* --- requests --- */

/* Builds the etcd transaction of a renewal. Both branches end with a read of the leader key. */
static struct etcd_txn *encode_txn(const struct renewals *renewals, const struct txn *txn,
                                   const char *confirmed, const char *leader_key)
{
    struct etcd_txn *encoded = etcd_txn_new();
    char name[TXN_NAME_MAX];
    for (size_t at = 0; at < txn->n_compares; at++) {
        const struct txn_compare *compare = &txn->compares[at];
        txn_compare_name(txn, compare, name);
        auto_free char *key = cluster_full_key(renewals->cluster, name);
        etcd_txn_compare(encoded, key, txn_compare_target(compare), ETCD_EQUAL, compare->number);
    }
    for (size_t at = 0; at < txn->n_writes; at++) {
        txn_write_name(txn, &txn->writes[at], name);
        auto_free char *key = cluster_full_key(renewals->cluster, name);
        auto_text struct text value = text_new(LIMIT_FILE);
        txn_write_value(txn, &txn->writes[at], confirmed, &value);
        etcd_txn_put(
            encoded, ETCD_THEN,
            &(struct etcd_put){ .key = key, .value = text_str(&value), .value_len = value.len });
    }
    struct etcd_range leader = { .key = leader_key };
    etcd_txn_range(encoded, ETCD_THEN, &leader);
    etcd_txn_range(encoded, ETCD_ELSE, &leader);
    return encoded;
}

static void cancel_attempt(struct attempt *attempt)
{
    attempt->renewal = etcd_renewal_free(attempt->renewal);
    free(take(attempt->confirmed));
}

static struct attempt *unused_or_oldest_attempt(struct renewals *renewals)
{
    struct attempt *oldest = &renewals->attempts[0];
    for (size_t at = 0; at < KEEPER_ATTEMPTS; at++) {
        struct attempt *attempt = &renewals->attempts[at];
        if (attempt->renewal == NULL)
            return attempt;
        if (mono_before(attempt->began, oldest->began))
            oldest = attempt;
    }
    return oldest;
}

/* Returns the endpoint's last Raft term, which lets an attempt skip its first read, or zeros while
 * another attempt is unanswered. etcd may have no Raft leader then: a read waits for the new one,
 * whereas a keepalive would hang on the previous one. A reply that has just come shows that it has. */
static struct last_reply reusable_last_reply(const struct renewals *renewals, int endpoint)
{
    for (size_t at = 0; at < KEEPER_ATTEMPTS; at++) {
        if (renewals->attempts[at].renewal != NULL && !renewals->retries)
            return (struct last_reply){ 0 };
    }
    return renewals->last[endpoint];
}

void renewals_start(struct renewals *renewals, bool first, const struct lease *lease,
                    const struct txn *txn, const char *confirmed)
{
    if (!first)
        etcd_notify_health_listeners(
            renewals->etcd); /* the previous attempt had no good reply in time */
    if (first || etcd_endpoint_url(renewals->etcd, renewals->next_endpoint) == NULL)
        renewals->next_endpoint = etcd_endpoint_current(renewals->etcd);
    int endpoint = renewals->next_endpoint;
    if (endpoint == ETCD_ANY)
        return;
    struct last_reply known = reusable_last_reply(renewals, endpoint);
    renewals->retries = false;
    struct attempt *attempt = unused_or_oldest_attempt(renewals);
    cancel_attempt(attempt);
    *attempt = (struct attempt){ .renewals = renewals,
                                 .endpoint = endpoint,
                                 .began = clock_mono(),
                                 .confirmed = mem_strdup(confirmed),
                                 .recorded_ttl_ms = txn->renewal_record.lease.ttl_ms };
    auto_free char *leader_key = cluster_full_key(renewals->cluster, KEY_LEADER);
    struct etcd_txn *encoded =
        txn->n_writes > 0 ? encode_txn(renewals, txn, confirmed, leader_key) : NULL;
    struct etcd_renewal_spec spec = {
        .leader_key = leader_key,
        .lease = lease->id,
        .endpoint = endpoint,
        .timeout_ms = keeper_attempt_timeout_ms(lease),
        .known_member_id = known.member_id,
        .known_term = known.term,
        .txn = encoded,
    };
    attempt->renewal = etcd_renewal_start(renewals->etcd, &spec, on_result, attempt);
    etcd_txn_free(encoded);
    renewals->next_endpoint = etcd_endpoint_after(renewals->etcd, endpoint);
}

void renewals_cancel(struct renewals *renewals)
{
    for (size_t at = 0; at < KEEPER_ATTEMPTS; at++)
        cancel_attempt(&renewals->attempts[at]);
}

void renewals_prefer_endpoint(struct renewals *renewals)
{
    etcd_endpoint_prefer(renewals->etcd, renewals->replied_endpoint);
}

void renewals_retry_endpoint(struct renewals *renewals)
{
    renewals->next_endpoint = renewals->replied_endpoint;
    renewals->retries = true;
}

struct renewals *renewals_new(struct etcd *etcd, struct cluster *cluster, renewals_fn *done,
                              void *arg)
{
    struct renewals *renewals = mem_struct(struct renewals);
    *renewals = (struct renewals){
        .etcd = etcd, .cluster = cluster, .done = done, .arg = arg, .next_endpoint = ETCD_ANY
    };
    return renewals;
}

struct renewals *renewals_free(struct renewals *renewals)
{
    if (renewals != NULL)
        renewals_cancel(renewals);
    free(renewals);
    return NULL;
}
