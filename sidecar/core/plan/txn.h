#pragma once
/*
 * An etcd transaction as data: comparisons, and writes that apply if all of them hold. The sidecar
 * encodes it for etcd (act/txn_wire.h); the simulated etcd evaluates it directly.
 */
#include <stddef.h>
#include <stdint.h>

#include "base/instant.h"
#include "base/limits.h"
#include "cluster/lease.h"
#include "cluster/sync_state.h"
#include "cluster/upgrade.h"

/* Each key, with the field of struct txn that holds the value written to it. */
enum txn_key {
    TXN_LEADER,     /* the leader key; value: self */
    TXN_HOLDER,     /* the last leader and its lease; value: holder */
    TXN_RENEWED,    /* written at each renewal; value: renewal_record */
    TXN_SYNC,       /* /sync; value: self, standbys and quorum */
    TXN_INITIALIZE, /* /initialize; value: system_id, or empty while that is 0 */
    TXN_FAILOVER,   /* /failover; value: self and candidate, or cleared without one */
    TXN_DATA_ID,    /* data_id; writes use this member's key, comparisons a standby's */
    TXN_TIMELINE,   /* pgvigil/timeline; value: timeline */
    TXN_RESERVED,   /* pgvigil/reserved; value: self, timeline and basis */
    TXN_UPGRADE,    /* pgvigil/upgrade; value: upgrade */
    TXN_STATUS,     /* /status, which is only deleted */
    TXN_LEDGER,     /* pgvigil/archive, which is only deleted */
    /* The sender supplies the value of these. A transaction writes at most one of them. */
    TXN_CONFIG,
    TXN_FAILSAFE,
    TXN_CONFIRMED,
    TXN_HISTORY,
};

enum txn_field { TXN_CREATE_REVISION, TXN_MOD_REVISION, TXN_LEASE };

struct txn_compare {
    enum txn_key key;
    enum txn_field field; /* an absent key compares as 0 */
    bool at_most;         /* compare with <= instead of == */
    size_t standby;       /* TXN_DATA_ID: index into txn.standbys */
    int64_t number;
};

struct txn_write {
    enum txn_key key;
    bool deletes;
    int64_t lease; /* 0: none */
};

enum { TXN_COMPARES_MAX = LIMIT_MEMBERS + 8, TXN_WRITES_MAX = 8 };

struct txn {
    size_t n_compares;
    struct txn_compare compares[TXN_COMPARES_MAX];
    size_t n_writes; /* 0: there is nothing to send */
    struct txn_write writes[TXN_WRITES_MAX];

    char self[LIMIT_NAME];
    struct lease_holder holder;
    struct {
        struct lease lease;
        struct mono at;
    } renewal_record; /* the arguments of lease_renewal_record_ttl_s */
    struct names standbys;
    int quorum;
    uint64_t system_id;
    char candidate[LIMIT_NAME];
    bool as_failover; /* /failover names no leader, so it requests a failover */
    uint64_t data_id;
    uint32_t timeline;
    enum race_basis basis;
    struct upgrade upgrade;
};

/* Starts an empty transaction sent by the member `self`. */
void txn_init(struct txn *txn, const char *self);
void txn_add_compare(struct txn *txn, struct txn_compare compare);
void txn_expect(struct txn *txn, enum txn_key key, enum txn_field field, int64_t number);
void txn_put(struct txn *txn, enum txn_key key, int64_t lease);
void txn_delete(struct txn *txn, enum txn_key key);

enum txn_holder_flag { TXN_NO_FLAG, TXN_RELEASED, TXN_SUSPENDED };
/* Adds a write of the holder record, the etcd key that names the last leader and its lease. */
void txn_put_holder(struct txn *txn, int64_t lease_id, enum txn_holder_flag flag);
/* Adds a write of the renewal record, an etcd key that the leader rewrites at each lease renewal. A
 * member that finds the leader key gone waits until ttl after that record last changed (I1); after
 * a normal expiry, that time has passed. The wait is needed because a lease may end early: a raft
 * leader that was frozen for longer than ttl revokes leases that its successor has renewed (in 3 of
 * 25 trials with etcd 3.5.16). */
void txn_put_renewal_record(struct txn *txn, const struct lease *lease, struct mono now);

/* Adds the end of a lease renewal: checks the leader key and writes the renewal record (L1). */
void txn_add_renewal(struct txn *txn, const struct lease *lease, struct mono now);
/* Adds the confirmed position to a renewal (S7). It was computed with /sync at `sync_revision`, and
 * replaces the one at `confirmed_revision`, so that a delayed request cannot move it back. */
void txn_put_confirmed_position(struct txn *txn, int64_t sync_revision, int64_t confirmed_revision);
/* Adds the leader's write of /failsafe over `failsafe_revision` (L6). A delayed request must not
 * undo a later one, nor apply after another process has adopted the key (L7). */
void txn_put_failsafe(struct txn *txn, const struct lease *lease, int64_t failsafe_revision);
