#pragma once
/* etcd's key-value requests: range, put, delete and transactions. Keys are text. Values are bytes;
 * returned values are NUL-terminated, and their length excludes the terminator. */
#include "etcd/etcd.h"

struct etcd_kv {
    const char *key;
    const char *value;
    size_t value_len;
    int64_t create_revision;
    int64_t mod_revision;
    int64_t version;
    int64_t lease; /* 0: none */
};

struct etcd_range {
    const char *key;
    bool prefix;       /* every key that starts with `key` */
    bool serializable; /* read the member's local, possibly stale data; false: linearizable */
    bool keys_only;
    int64_t limit;    /* 0: none */
    int64_t revision; /* 0: the newest */
};

struct etcd_range_result {
    struct etcd_outcome outcome;
    const struct etcd_kv *kvs; /* sorted by key */
    size_t n_kvs;
    int64_t count; /* number of matching keys, ignoring `limit` */
};
typedef void etcd_range_fn(void *arg, const struct etcd_range_result *result);

struct etcd_call *etcd_range(struct etcd *etcd, const struct etcd_range *range,
                             struct etcd_options options, etcd_range_fn *done, void *arg);

struct etcd_put {
    const char *key;
    const void *value;
    size_t value_len;
    int64_t lease; /* 0: none */
};

struct etcd_write_result {
    struct etcd_outcome outcome;
    int64_t deleted; /* number of keys that etcd_delete removed */
};
typedef void etcd_write_fn(void *arg, const struct etcd_write_result *result);

struct etcd_call *etcd_put(struct etcd *etcd, const struct etcd_put *put,
                           struct etcd_options options, etcd_write_fn *done, void *arg);

struct etcd_delete {
    const char *key;
    bool prefix;
};
struct etcd_call *etcd_delete(struct etcd *etcd, const struct etcd_delete *del,
                              struct etcd_options options, etcd_write_fn *done, void *arg);

/* --- transactions --- */

enum etcd_target { ETCD_CREATE_REVISION, ETCD_MOD_REVISION, ETCD_VERSION, ETCD_LEASE };
enum etcd_relation { ETCD_EQUAL, ETCD_NOT_EQUAL, ETCD_GREATER, ETCD_LESS };
enum etcd_branch { ETCD_THEN, ETCD_ELSE };

struct etcd_txn; /* a transaction under construction */

struct etcd_txn *etcd_txn_new(void);
struct etcd_txn *etcd_txn_free(struct etcd_txn *txn);

/* Adds a comparison to the transaction. All targets of an absent key are 0, so "create revision
 * equals 0" tests that the key does not exist. */
void etcd_txn_compare(struct etcd_txn *txn, const char *key, enum etcd_target target,
                      enum etcd_relation relation, int64_t number);
/* Requires that no key under `prefix` was created or modified after `revision`. */
void etcd_txn_compare_unchanged(struct etcd_txn *txn, const char *prefix, int64_t revision);
/* These add an operation to a branch. etcd refuses two writes of one key in one branch. */
void etcd_txn_put(struct etcd_txn *txn, enum etcd_branch branch, const struct etcd_put *put);
void etcd_txn_delete(struct etcd_txn *txn, enum etcd_branch branch, const struct etcd_delete *del);
void etcd_txn_range(struct etcd_txn *txn, enum etcd_branch branch, const struct etcd_range *range);

/* The response to one operation of the executed branch. Responses are in request order. */
struct etcd_txn_response {
    const struct etcd_kv *kvs; /* keys that a range returned */
    size_t n_kvs;
    int64_t deleted; /* number of keys that a delete removed */
};

struct etcd_txn_result {
    struct etcd_outcome outcome;
    bool succeeded; /* true: the THEN branch ran; false: ELSE ran. Both are ERR_OK */
    const struct etcd_txn_response *responses;
    size_t n_responses;
};
typedef void etcd_txn_fn(void *arg, const struct etcd_txn_result *result);

/* Sends the transaction. The caller still owns `txn` and may send it again. */
struct etcd_call *etcd_txn_send(struct etcd *etcd, const struct etcd_txn *txn,
                                struct etcd_options options, etcd_txn_fn *done, void *arg);
