#pragma once
/* One sidecar: the product's machine, and the models that fill its view from knowledge that may be
 * stale and that carry out its effects. */
#include <stdint.h>

#include "guard/cookie.h"
#include "sidecar/core/election/failover_timing.h"
#include "sidecar/core/election/wal_end.h"
#include "sidecar/core/lease/holder_expiry.h"
#include "sidecar/core/machine.h"
#include "sidecar/core/rejoin/archive_use.h"
#include "sidecar/core/sync/confirmed.h"
#include "sidecar/core/sync/follower.h"
#include "sidecar/core/sync/sync.h"
#include "tests/sim/dcs.h"
#include "tests/sim/dcs_request.h"
#include "tests/sim/pg.h"
#include "tests/sim/renewal.h"

/* The operation of the running step. */
struct runner {
    uint32_t op;    /* tells late answers from the present operation's */
    uint32_t frame; /* the operation whose frame the guard has not answered; 0: none */
    int64_t began_us;
    int peer; /* that the plan's decision names */
    bool accepts_loss;
};

struct poll {
    bool asked, answered, in_recovery;
    bool in_vain; /* a moment ago; asked again */
    int branch;
    lsn_t position, replayed;
    struct vote vote;
    int64_t sent_us;
};

struct node {
    bool alive;
    bool loaded;
    bool resync;
    bool resyncing;
    int64_t resync_sent_us;
    struct mono resync_sent, read_at;
    struct kv cache;
    bool cache_dirty;
    int cache_of;     /* cluster id */
    bool cache_void;  /* of another cluster: to be read anew, whatever the revision */
    int64_t word_us;  /* last word of the store */
    int64_t heard_us; /* when the last linearizable answer was asked for; -1: none */
    int64_t heard_rev;
    int watch; /* member; NODE_NONE: none */
    bool watch_coming;
    int64_t watch_rev;
    bool wal_read; /* S7: of the stop that began at */
    int64_t wal_read_of_us;
    lsn_t wal_whole;
    int64_t end_sought_of_us; /* the stop after which the end of WAL was sought */
    lsn_t ends_by, continues_at;
    lsn_t copy_forks_at;     /* of a history in pg_wal (site_archive.h); LSN_NONE: there is none */
    int64_t copy_seen_of_us; /* the stop after which it was fetched */
    bool archive_due, site_restarted;
    int64_t drains_since_us; /* it waits for WAL before a promotion (site_promotion.h); 0: no */
    int64_t copy_deleted_us;
    bool watches_shutdown;  /* since a STOP_FAST with until_no_commits */
    int64_t leader_deleted; /* the revision at which etcd reported the key as absent; 0: none */
    struct failover_timing failover;
    struct holder_expiry expiry;
    bool holder_asking;
    int64_t holder_asked_us, holder_asked_rev;
    int64_t sync_absent_rev; /* at which /sync was first missed; 0: it exists */

    struct keeper keeper;
    struct requests requests;
    int endpoint; /* the etcd member that requests go to */

    int64_t short_revision; /* as last written to the transcript */
    unsigned leader_probes; /* in a row, without an answer (N4) */
    int64_t probed_us;
    bool probe_answered; /* the next cycle finds that */

    bool guard_connected;
    struct guard_view guard_seen;
    bool guard_seen_dying;
    struct pg seen; /* Postgres as last probed */
    int64_t seen_us;
    struct mono moving_at; /* the last probe that did not find commits stalled */
    struct mono seen_at;
    int64_t read_of_us; /* 1 + the time of the stop after which the data directory was read */
    enum fact unmanaged;
    int64_t search_at_us; /* the next search for such a server */
    bool surveyed;
    struct follower followers[LIMIT_MEMBERS];
    struct wal_boundaries boundaries;

    bool wants_out; /* nosync was asked for by a plan */
    struct wal_end_facts wal_end;
    uint32_t wal_end_of; /* the start that it describes */
    int64_t wal_end_us;
    bool wal_end_follows;
    struct archive_use archive;
    bool pending_reload;
    int slots_known;
    struct kv_member published, publishing_now;
    bool publishing;
    int64_t published_us;
    struct poll poll[DATA_MAX];
    int64_t polled_us;
    uint32_t tool; /* runs in the guard: its number; 0 none */

    int64_t cycle_at_us; /* the next one; 0: none */
    int64_t cycle_us;    /* the last one */
    struct runner runner;
    const char *last_rule;
    int rule_index; /* of last_rule */
    enum action last_action;
    char last_reason[LIMIT_REASON]; /* while a transcript is made */

    /* Not cleared at boot: */
    struct machine machine;
    struct view view;
    struct dcs_memory state_file; /* on its volume (S6) */
};

void node_boot(struct sim *sim, int node);
void node_die(struct sim *sim, int node);
/* Something is new: a cycle soon. */
void node_wake(struct sim *sim, int node);
void node_wake_now(struct sim *sim, int node);
void sidecar_crash(struct sim *sim, int node, int64_t back_us);
struct mono node_clock(const struct sim *sim, int host);
const char *node_name(int node);
int node_index(const char *name);

#include "tests/sim/node_parts.h"
