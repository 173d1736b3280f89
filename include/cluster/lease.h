#pragma once
/* The state of the leader lease: when a renewal extends it (L1), and how long it is held without
 * renewals in failsafe mode or a pause (L6 to L8). These functions do no I/O, so the sidecar and
 * the simulation run the same code. */
#include <stddef.h>
#include <stdint.h>

#include "base/fields.h"
#include "base/instant.h"
#include "base/limits.h"

enum { LEASE_TTL_MIN_MS = 3000 }; /* the shortest allowed ttl */

/* The result of a renewal by a member that does not own the leader key. It proves that the lease
 * was alive when the keepalive was answered. */
#define LEASE_PROOF_FIELDS(FIELD, TEXT, LIST)                                                      \
    FIELD(struct mono, sent) /* when the keepalive was sent */                                     \
    FIELD(int64_t, ttl_ms)   /* 0: there was no such renewal */                                    \
    FIELD(uint64_t, term)    /* raft term of all its replies */                                    \
    FIELD(uint64_t, member_id)
struct lease_proof {
    STRUCT_MEMBERS(LEASE_PROOF_FIELDS)
};

/* This process's lease and its ownership of the leader key. */
#define LEASE_FIELDS(FIELD, TEXT, LIST)                                                            \
    FIELD(int64_t, id) /* etcd lease ID; 0: none granted */                                        \
    FIELD(int64_t, ttl_ms)                                                                         \
    FIELD(bool, owns_key) /* this process created or adopted the leader key and has kept it */     \
    FIELD(int64_t, create_revision) /* create_revision of the owned leader key */                  \
    FIELD(int64_t, mod_revision)    /* revision of this process's last write to the key */         \
    /* held_until was set: by a renewal, at acquisition, or from the guard's deadline. */          \
    FIELD(bool, held_once)                                                                         \
    FIELD(struct mono, held_until) /* at most send time + ttl; valid if held_once */               \
    FIELD(int64_t, held_ms)        /* the ttl used to compute held_until; 0: ttl_ms */             \
    /* Every member in /failsafe has promised not to acquire the leader key before this time */    \
    /* (L6). 0 if there is no such promise. */                                                     \
    FIELD(struct mono, failsafe_until)                                                             \
    /* This process took over the leader key from the previous sidecar process and has not */      \
    /* renewed the lease yet, so held_until may depend on that process's failsafe */               \
    /* acknowledgements. */                                                                        \
    FIELD(bool, inherited)                                                                         \
    /* The leader key is gone, but failsafe mode or a pause keeps other members from */            \
    /* acquiring it (L6, L8). The lease still counts as held, and the key must be reacquired. */   \
    FIELD(bool, keyless)                                                                           \
    /* The guard has confirmed that it will not fence PostgreSQL during the pause, so the lease */ \
    /* is treated as held indefinitely (L8). */                                                    \
    FIELD(bool, fencing_suspended)                                                                 \
    /* ID of the last lease under which this process tried to acquire the leader key; 0: none. */  \
    FIELD(int64_t, acquire_attempt_id)                                                             \
    FIELD(struct lease_proof, proof) /* from the last renewal made without the leader key */
struct lease {
    STRUCT_MEMBERS(LEASE_FIELDS)
};

/* The result of one renewal on one endpoint: a read, a keepalive, and then a read of the leader key
 * or a transaction on it. */
struct lease_renewal {
    bool complete;        /* the same etcd member answered all three requests */
    struct mono sent;     /* CLOCK_BOOTTIME, taken before the keepalive was sent */
    uint64_t term_before; /* raft_term of the last reply before the keepalive */
    uint64_t term_keepalive;
    uint64_t term_read;
    uint64_t member_id;      /* the etcd member that answered */
    int64_t keepalive_ttl_s; /* <= 0: the lease is gone */
    /* The ttl that this renewal wrote to pgvigil/renewed (L7); 0: it wrote none. */
    int64_t renewal_record_ms;
    bool key_exists;
    int64_t key_lease;
    int64_t key_create_revision;
    int64_t key_mod_revision;
};

enum lease_verdict {
    LEASE_CONFIRMED,    /* the renewal is confirmed */
    LEASE_NO_ANSWER,    /* a request of the renewal got no reply; retry */
    LEASE_TERM_CHANGED, /* the raft term changed during the renewal; retry */
    LEASE_LATE,         /* the previous renewal had expired when this one was sent */
    LEASE_GONE,         /* the lease has expired in etcd */
    LEASE_KEY_LOST,     /* the leader key is gone, or this process does not own it */
    LEASE_VERDICT_MAX
};

/* Applies a renewal to the lease (L1). On LEASE_CONFIRMED, held_until moves forward, never back. On
 * LEASE_KEY_LOST, owns_key is cleared, and no renewal is confirmed until the leader key is acquired
 * or adopted again; meanwhile only failsafe mode or a pause keeps the lease held (L6, L8). Other
 * verdicts change nothing. The caller must discard renewals that were in progress when it released,
 * acquired or adopted the key. */
enum lease_verdict lease_apply_renewal(struct lease *lease, const struct lease_renewal *renewal);
/* Applies a renewal by a member that does not own the leader key. A confirmed one is only saved in
 * lease->proof, for a later acquisition. It is rejected if the raft terms of its replies differ. */
enum lease_verdict lease_apply_renewal_without_key(struct lease *lease,
                                                   const struct lease_renewal *renewal);
const char *lease_verdict_name(enum lease_verdict verdict);

/* The reply to the transaction that created the leader key under this lease. Together with the
 * keepalive in `proof`, it is a complete renewal (L1) if the raft term and the etcd member match
 * and at least half of the ttl remains. The lease is then held until that keepalive's send time +
 * ttl; otherwise another renewal is needed first. A reacquired key keeps the previous held_until
 * (L6, L8). */
struct lease_acquisition {
    int64_t revision;
    struct mono now; /* when the reply arrived */
    uint64_t term;   /* raft term of the reply; 0: not known */
    uint64_t member_id;
};
void lease_record_acquisition(struct lease *lease, const struct lease_acquisition *taken);

bool lease_is_held(const struct lease *lease, struct mono now);
/* Extends the lease to `sent` + `ttl_ms` after every member in /failsafe has acknowledged a POST
 * /failsafe (L6). `sent` was taken before the first request, and `ttl_ms` is the value sent to the
 * members. Returns false and changes nothing if the lease was no longer held at `sent`, or if
 * fencing is suspended. */
bool lease_extend_by_failsafe(struct lease *lease, struct mono sent, int64_t ttl_ms);
/* Returns true if the lease was last extended by failsafe acknowledgements, not by a renewal. */
bool lease_held_by_failsafe(const struct lease *lease);
/* Resets the lease when its ID has expired or must not be used again. Failsafe acknowledgements and
 * a suspension of the fencing deadline do not depend on the ID, and are kept. */
void lease_forget_id(struct lease *lease);
/* Returns the milliseconds left: 0 if the lease is not held, INT32_MAX while fencing is
 * suspended. */
int64_t lease_left_ms(const struct lease *lease, struct mono now);

/* Returns the ttl that currently applies. A raised ttl applies only from the next confirmed
 * renewal, because it would make a healthy lease look nearly expired. A lowered ttl applies at
 * once. */
int64_t lease_length_ms(const struct lease *lease);

/* Returns the ttl to publish in pgvigil/renewed, in seconds (L7). It is an upper bound on how long
 * the lease can be held from `now`: the lease's ttl, or the remainder of a longer one from before
 * ttl was lowered. */
int64_t lease_renewal_record_ttl_s(const struct lease *lease, struct mono now);

/* Returns how long before the end of the lease the guard kills PostgreSQL (L3). The margin is 2% of
 * the ttl, but at least 250 ms, or 1 s if the container has a CPU limit. */
int64_t lease_fence_margin_ms(int64_t ttl_ms, bool cpu_limited);
/* Returns the remaining lease time at which the primary begins a graceful demotion: the guard's
 * kill margin plus max(1 s, ttl/10) (L2). */
int64_t lease_demote_threshold_ms(const struct lease *lease, bool cpu_limited);

enum { WAL_TOKEN_MAX = 33 };

/* Why a member that has acquired the leader key may be promoted (V5). */
#define RACE_BASES(X)                                                                              \
    X(UNKNOWN, "unknown")   /* the record has none */                                              \
    X(SYNC, "sync")         /* /sync shows that it has every acknowledged commit */                \
    X(HANDOVER, "handover") /* the leader named it in the release after a clean shutdown */        \
    X(LAST_PRIMARY, "last-primary") /* and it has the WAL that it published */                     \
    X(ARCHIVE, "archive")           /* it may lack commits, and first reads the archive */
#define RACE_BASIS_ENUM(name, text) BASIS_##name,
enum race_basis { RACE_BASES(RACE_BASIS_ENUM) BASIS_MAX };
#undef RACE_BASIS_ENUM
const char *race_basis_name(enum race_basis basis);
/* Any other name gives BASIS_UNKNOWN. */
enum race_basis race_basis_from_name(const char *name);

/* What the leader race has shown. The acquiring transaction stores it in the holder record. */
#define RACE_FIELDS(FIELD, TEXT, LIST)                                                             \
    FIELD(enum race_basis, basis)                                                                  \
    FIELD(int64_t, request) /* mod_revision of the /failover that named the member; 0: none did */ \
    FIELD(bool, accepts_loss) /* that request accepted a loss of commits */
struct race {
    STRUCT_MEMBERS(RACE_FIELDS)
};

/* The current or last holder of the leader key, from pgvigil/release. An absent leader key may be
 * acquired only if this record is absent, is flagged as released, or names this member's own lease
 * or a lease known to be gone (L7). The caller checks for suspended fencing separately (L8). */
#define LEASE_HOLDER_FIELDS(FIELD, TEXT, LIST)                                                     \
    FIELD(bool, exists)                                                                            \
    FIELD(int64_t, lease_id)                                                                       \
    FIELD(bool, released)                                                                          \
    FIELD(bool, lease_gone) /* LeaseTimeToLive answered -1 */                                      \
    /* The holder's primary may be running without a fencing deadline, because it has not yet */   \
    /* recorded the end of the pause (L8). */                                                      \
    FIELD(bool, fencing_suspended)                                                                 \
    TEXT(name, LIMIT_NAME)       /* the holder's member name; "" if not recorded */                \
    FIELD(int64_t, mod_revision) /* compared by the transaction that acquires the key */           \
    FIELD(struct race, race)                                                                       \
    FIELD(bool, crashed) /* the key was released without a clean shutdown (W2) */
struct lease_holder {
    STRUCT_MEMBERS(LEASE_HOLDER_FIELDS)
    /* With it, the successor may fetch the unsent WAL (W1); "": no offer. It is a secret, and stays
     * out of the list so that no recorded view has it. */
    char wal_token[WAL_TOKEN_MAX];
};
bool lease_may_acquire(const struct lease_holder *holder, int64_t own_lease_id);
