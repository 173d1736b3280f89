#include "sidecar/act/dcs_txn.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/clock.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/text.h"
#include "sidecar/act/txn_wire.h"
#include "sidecar/core/plan/txn_result.h"

enum { KEYS_MAX = TXN_COMPARES_MAX + TXN_WRITES_MAX };

struct expectation {
    char *name;
    enum etcd_target target;
    bool at_most; /* compare with <= instead of == */
    int64_t number;
};

struct write {
    char *name;
    char *value; /* NULL: delete */
    int64_t lease;
};

/* A key as returned by a transaction whose comparison failed. */
struct seen {
    const char *name;         /* the name in an expectation or a write */
    const struct etcd_kv *kv; /* NULL: it does not exist */
};

struct dcs_txn {
    struct etcd *etcd;
    struct cluster *cluster;
    struct etcd_txn *txn;
    struct etcd_call *call;
    int endpoint;
    struct source *retry_timer;
    struct txn_attempts attempts;
    struct mono sent;
    struct dcs_txn_reply reply;
    dcs_txn_fn *done; /* may free the transaction */
    void *arg;
    size_t n_expected;
    struct expectation expected[TXN_COMPARES_MAX];
    size_t n_writes;
    struct write writes[TXN_WRITES_MAX];
};

static void send_attempt(void *arg);

struct dcs_txn *dcs_txn_new(struct loop *loop, struct etcd *etcd, struct cluster *cluster)
{
    struct dcs_txn *txn = mem_struct(struct dcs_txn);
    txn->etcd = etcd;
    txn->cluster = cluster;
    txn->txn = etcd_txn_new();
    txn->endpoint = ETCD_ANY;
    txn->retry_timer = loop_timer(loop, send_attempt, txn);
    return txn;
}

struct dcs_txn *dcs_txn_free(struct dcs_txn *txn)
{
    if (txn == NULL)
        return NULL;
    etcd_call_free(txn->call);
    etcd_txn_free(txn->txn);
    source_free(txn->retry_timer);
    for (size_t at = 0; at < txn->n_expected; at++)
        free(txn->expected[at].name);
    for (size_t at = 0; at < txn->n_writes; at++) {
        free(txn->writes[at].name);
        free(txn->writes[at].value);
    }
    free(txn);
    return NULL;
}

/* --- building --- */

static void add_comparison(struct dcs_txn *txn, const char *name, struct expectation expectation)
{
    assert(txn->n_expected < TXN_COMPARES_MAX);
    expectation.name = mem_strdup(name);
    txn->expected[txn->n_expected++] = expectation;
    auto_free char *key = cluster_full_key(txn->cluster, name);
    enum etcd_relation relation = expectation.at_most ? ETCD_LESS : ETCD_EQUAL;
    int64_t number = expectation.at_most ? expectation.number + 1 : expectation.number;
    etcd_txn_compare(txn->txn, key, expectation.target, relation, number);
}

void dcs_txn_expect(struct dcs_txn *txn, const char *name, enum etcd_target target, int64_t number)
{
    add_comparison(txn, name, (struct expectation){ .target = target, .number = number });
}

static struct write *append_write(struct dcs_txn *txn, const char *name)
{
    assert(txn->n_writes < TXN_WRITES_MAX);
    struct write *own = &txn->writes[txn->n_writes++];
    own->name = mem_strdup(name);
    return own;
}

void dcs_txn_put(struct dcs_txn *txn, const char *name, const char *value, int64_t lease)
{
    struct write *own = append_write(txn, name);
    own->value = mem_strdup(value);
    own->lease = lease;
    auto_free char *key = cluster_full_key(txn->cluster, name);
    etcd_txn_put(txn->txn, ETCD_THEN,
                 &(struct etcd_put){
                     .key = key, .value = value, .value_len = strlen(value), .lease = lease });
}

void dcs_txn_delete(struct dcs_txn *txn, const char *name)
{
    (void)append_write(txn, name);
    auto_free char *key = cluster_full_key(txn->cluster, name);
    etcd_txn_delete(txn->txn, ETCD_THEN, &(struct etcd_delete){ .key = key });
}

void dcs_txn_add(struct dcs_txn *txn, const struct txn *built, const char *given)
{
    char name[TXN_NAME_MAX];
    for (size_t at = 0; at < built->n_compares; at++) {
        const struct txn_compare *compare = &built->compares[at];
        txn_compare_name(built, compare, name);
        add_comparison(txn, name,
                       (struct expectation){ .target = txn_compare_target(compare),
                                             .at_most = compare->at_most,
                                             .number = compare->number });
    }
    for (size_t at = 0; at < built->n_writes; at++) {
        const struct txn_write *write = &built->writes[at];
        txn_write_name(built, write, name);
        if (write->deletes) {
            dcs_txn_delete(txn, name);
            continue;
        }
        auto_text struct text value = text_new(LIMIT_FILE);
        txn_write_value(built, write, given, &value);
        dcs_txn_put(txn, name, text_str(&value), write->lease);
    }
}

/* Lists the keys that are read if a comparison fails, each once and in a fixed order. */
static size_t list_key_names(const struct dcs_txn *txn, const char *ret_names[KEYS_MAX])
{
    size_t n = 0;
    for (size_t at = 0; at < txn->n_expected + txn->n_writes; at++) {
        const char *name =
            at < txn->n_expected ? txn->expected[at].name : txn->writes[at - txn->n_expected].name;
        bool known = false;
        for (size_t earlier = 0; earlier < n; earlier++)
            known = known || strcmp(ret_names[earlier], name) == 0;
        if (!known)
            ret_names[n++] = name;
    }
    return n;
}

static void add_reads_to_else_branch(struct dcs_txn *txn)
{
    const char *names[KEYS_MAX];
    size_t n = list_key_names(txn, names);
    for (size_t at = 0; at < n; at++) {
        auto_free char *key = cluster_full_key(txn->cluster, names[at]);
        etcd_txn_range(txn->txn, ETCD_ELSE, &(struct etcd_range){ .key = key });
    }
}

/* --- failed comparisons --- */

static const struct etcd_kv *find_returned_key(const struct seen *seen, size_t n, const char *name)
{
    for (size_t at = 0; at < n; at++) {
        if (strcmp(seen[at].name, name) == 0)
            return seen[at].kv;
    }
    return NULL;
}

static size_t collect_returned_keys(const struct dcs_txn *txn, const struct etcd_txn_result *result,
                                    struct seen ret_seen[KEYS_MAX])
{
    const char *names[KEYS_MAX];
    size_t n = list_key_names(txn, names);
    if (n > result->n_responses)
        n = result->n_responses;
    for (size_t at = 0; at < n; at++) {
        const struct etcd_txn_response *response = &result->responses[at];
        ret_seen[at] = (struct seen){ .name = names[at],
                                      .kv = response->n_kvs > 0 ? &response->kvs[0] : NULL };
    }
    return n;
}

static void update_cluster_cache(struct dcs_txn *txn, const struct seen *seen, size_t n,
                                 int64_t revision)
{
    for (size_t at = 0; at < n; at++) {
        const struct etcd_kv *kv = seen[at].kv;
        if (kv == NULL) {
            cluster_cache_absence(txn->cluster, seen[at].name, revision);
            continue;
        }
        struct etcd_kv unprefixed = *kv;
        unprefixed.key = seen[at].name;
        cluster_cache_key(txn->cluster, &unprefixed);
    }
}

static bool write_matches_key(const struct write *wanted, const struct etcd_kv *kv)
{
    return wanted->value != NULL && kv->lease == wanted->lease &&
           kv->value_len == strlen(wanted->value) &&
           memcmp(kv->value, wanted->value, kv->value_len) == 0;
}

static int64_t revision_written_by_earlier_attempt(const struct dcs_txn *txn,
                                                   const struct seen *seen, size_t n)
{
    struct txn_found found[TXN_WRITES_MAX] = { 0 };
    for (size_t at = 0; at < txn->n_writes; at++) {
        const struct write *wanted = &txn->writes[at];
        const struct etcd_kv *kv = find_returned_key(seen, n, wanted->name);
        found[at] = (struct txn_found){ .deletes = wanted->value == NULL,
                                        .exists = kv != NULL,
                                        .same = kv != NULL && write_matches_key(wanted, kv),
                                        .mod_revision = kv != NULL ? kv->mod_revision : 0 };
    }
    return txn_earlier_attempt_revision(&txn->attempts, found, txn->n_writes);
}

static int64_t compared_field_value(const struct etcd_kv *kv, enum etcd_target target)
{
    if (kv == NULL)
        return 0;
    switch (target) {
    case ETCD_CREATE_REVISION:
        return kv->create_revision;
    case ETCD_MOD_REVISION:
        return kv->mod_revision;
    case ETCD_VERSION:
        return kv->version;
    case ETCD_LEASE:
        return kv->lease;
    }
    return 0;
}

static const char *const target_names[] = {
    [ETCD_CREATE_REVISION] = "create revision",
    [ETCD_MOD_REVISION] = "mod revision",
    [ETCD_VERSION] = "version",
    [ETCD_LEASE] = "lease",
};

static enum err_code describe_conflict(const struct dcs_txn *txn, const struct seen *seen, size_t n,
                                       struct err *err)
{
    for (size_t at = 0; at < txn->n_expected; at++) {
        const struct expectation *expected = &txn->expected[at];
        const struct etcd_kv *kv = find_returned_key(seen, n, expected->name);
        int64_t number = compared_field_value(kv, expected->target);
        if (expected->at_most ? number <= expected->number : number == expected->number)
            continue;
        if (kv == NULL)
            return err_set(err, ERR_CONFLICT, "%s no longer exists", expected->name);
        if (expected->number == 0)
            return err_set(err, ERR_CONFLICT, "%s already exists%s%.*s", expected->name,
                           kv->value[0] != '\0' ? ": " : "", 80, kv->value);
        return err_set(err, ERR_CONFLICT, "%s has changed: %s is %" PRId64 ", not %" PRId64,
                       expected->name, target_names[expected->target], number, expected->number);
    }
    return err_set(err, ERR_CONFLICT, "the keys were modified concurrently");
}

/* --- sending --- */

static void on_success(struct dcs_txn *txn, int64_t revision)
{
    for (size_t at = 0; at < txn->n_writes; at++) {
        const struct write *write = &txn->writes[at];
        if (write->value == NULL)
            cluster_cache_absence(txn->cluster, write->name, revision);
        else
            cluster_cache_write(txn->cluster, write->name, write->value, revision, write->lease);
    }
    txn->done(txn->arg, ERR_OK, NULL, revision);
}

static void on_failed_compare(struct dcs_txn *txn, const struct etcd_txn_result *result)
{
    struct seen seen[KEYS_MAX];
    size_t n = collect_returned_keys(txn, result, seen);
    update_cluster_cache(txn, seen, n, result->outcome.header.revision);
    int64_t revision = revision_written_by_earlier_attempt(txn, seen, n);
    if (revision != 0) {
        txn->done(txn->arg, ERR_OK, NULL, revision);
        return;
    }
    struct err err;
    txn->done(txn->arg, describe_conflict(txn, seen, n, &err), &err, 0);
}

static void on_failure(struct dcs_txn *txn, const struct etcd_outcome *outcome)
{
    struct mono next = txn_attempt_failed(&txn->attempts, outcome->code, clock_mono());
    if (!mono_is_never(next)) {
        if (outcome->endpoint != ETCD_ANY && txn->endpoint == ETCD_ANY)
            etcd_endpoint_prefer(txn->etcd, etcd_endpoint_after(txn->etcd, outcome->endpoint));
        source_arm_at(txn->retry_timer, next);
        return;
    }
    struct err err;
    enum err_code code = txn_final_error(&txn->attempts, outcome->code);
    txn->done(txn->arg, err_set(&err, code, "%s", outcome->error), &err, 0);
}

static void on_result(void *arg, const struct etcd_txn_result *result)
{
    struct dcs_txn *txn = arg;
    txn->call = etcd_call_free(txn->call);
    if (result->outcome.code != ERR_OK) {
        on_failure(txn, &result->outcome);
        return;
    }
    cluster_record_response(txn->cluster, txn->sent, result->outcome.header.revision,
                            result->outcome.header.raft_term);
    if (result->succeeded && !txn->attempts.in_doubt)
        txn->reply = (struct dcs_txn_reply){ result->outcome.header.raft_term,
                                             result->outcome.header.member_id };
    if (result->succeeded)
        on_success(txn, result->outcome.header.revision);
    else
        on_failed_compare(txn, result);
}

static void send_attempt(void *arg)
{
    struct dcs_txn *txn = arg;
    txn->sent = clock_mono();
    struct etcd_options options = {
        .timeout_ms = txn_attempt_timeout_ms(&txn->attempts, txn->sent),
        .endpoint = txn->endpoint,
    };
    txn->call = etcd_txn_send(txn->etcd, txn->txn, options, on_result, txn);
}

void dcs_txn_use_endpoint(struct dcs_txn *txn, int endpoint)
{
    txn->endpoint = endpoint;
}

struct dcs_txn_reply dcs_txn_reply(const struct dcs_txn *txn)
{
    return txn->reply;
}

void dcs_txn_send(struct dcs_txn *txn, struct mono deadline, dcs_txn_fn *done, void *arg)
{
    assert(txn->done == NULL && txn->n_writes > 0);
    txn->attempts.deadline = deadline;
    txn->done = done;
    txn->arg = arg;
    add_reads_to_else_branch(txn);
    send_attempt(txn);
}
