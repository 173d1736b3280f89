#pragma once
/* Keeps one PgBouncer running and brings it to the state that pooler/core/follow.h asks for. It is
 * first started when a primary is known. */
#include "loop/loop.h"
#include "pooler/core/plaintext.h"
#include "pooler/files.h"

struct bouncer;

/* Sums over all pools, at most DRIVE_IDLE_POLL_MS old. */
struct pool_counts {
    int64_t clients_active, clients_waiting;
    int64_t servers_active, servers_idle, servers_login;
    int64_t longest_wait_us;
};

struct bouncer_status {
    bool running;
    bool responding;     /* its admin console responds */
    bool rejected;       /* it did not accept its configuration at the last reload */
    bool drained;        /* no transaction is running, and none can begin */
    bool deserted;       /* it is releasing its clients, and none is left */
    int64_t reconnected; /* the last request to reconnect that it carried out */
    int64_t sessions;    /* session mode: the most clients; 0: no such limit */
    struct pool_counts pools;
    struct plaintext_clients plaintext;     /* as of the last search */
    int64_t transactions, queries, wait_us; /* since PgBouncer started */
    uint64_t starts, evicted;
};

struct bouncer_spec {
    struct loop *loop;
    struct pooler_config *const *config; /* read at each use: a reload replaces it */
    const struct follow *follow;
    enum pgbouncer_build build;
    loop_fn *changed; /* called from the loop when there is news in the status */
    void *arg;
};

/* Starts managing PgBouncer, and adopts one that is already running. */
struct bouncer *bouncer_new(const struct bouncer_spec *spec);
/* Frees the state but leaves PgBouncer running. Accepts NULL. */
void bouncer_free(struct bouncer *bouncer);

/* Brings PgBouncer in line with the current primary and with whether transactions are held. After a
 * configuration change, pass TARGET_READDRESSED. */
void bouncer_update(struct bouncer *bouncer, enum target_change change);
/* Keeps serving, but closes the connections of idle clients. */
void bouncer_release_clients(struct bouncer *bouncer);
/* Refuses new transactions, and lets running ones finish for stop_timeout. */
void bouncer_stop(struct bouncer *bouncer);
struct bouncer_status bouncer_status(const struct bouncer *bouncer);
