#pragma once
/* A whole cluster from a seed: hosts with clocks, the network between them, etcd, Postgres, guards and
 * sidecars; faults; the invariants. One struct, no globals, reused from seed to seed. */
#include <stdint.h>

#include "guard/deadline.h"
#include "guard/stop.h"
#include "tests/sim/counters.h"
#include "tests/sim/dcs.h"
#include "tests/sim/dcs_model.h"
#include "tests/sim/evidence.h"
#include "tests/sim/focus.h"
#include "tests/sim/formation.h"
#include "tests/sim/node.h"
#include "tests/sim/paused.h"
#include "tests/sim/pg.h"
#include "tests/sim/pooler.h"
#include "tests/sim/queue.h"
#include "tests/sim/rng.h"
#include "tests/sim/sources.h"

enum { GHOSTS_MAX = 16 };
enum { WITNESS = DATA_MAX, HOSTS = DATA_MAX + 1 };
enum { FORMATION_EVERY = 10 }; /* seeds */
enum { TRACE_LINES = 3000, TRACE_LINE = 200 };

#define MS(n) ((int64_t)(n) * 1000)
#define SECONDS(n) ((int64_t)(n) * 1000000)

struct host {
    bool alive;
    bool frozen[PROC_MAX];
    bool halted; /* its guard has stopped PostgreSQL (N2) */
    uint32_t epoch[PROC_MAX];
    int64_t thawed_us; /* when the host as a whole went on after a freeze; 0 never */
    int64_t ppm;
    int64_t offset_us;
};

struct guard {
    bool alive;
    bool apart; /* it died with its container, which comes back by itself */
    struct deadline deadline;
    struct stop stop, etcd_stop; /* G2; the latter is the guard of the node's etcd */
    int64_t stop_began_us;
    bool exited, etcd_exited;
    bool killing;
    int64_t offer_us; /* when the last deadline arrives; none overtakes another */
    uint32_t conn;    /* of the sidecar that is served */
    bool connected;
    struct mono since; /* when the last sidecar left */
    /* G3: another guard's tree runs on this PGDATA, under that guard's deadline. */
    bool blind;
    struct deadline former;
};

struct sim {
    uint64_t seed;
    struct rng rng;
    int64_t now_us;
    int64_t end_us;
    struct queue queue;
    struct event stash[QUEUE_MAX / 4];
    int n_stash;

    int n;              /* data nodes */
    int64_t ttl_ms;     /* as it began, */
    int64_t longest_ms; /* and the longest that a person has set since */
    bool sync_on, quorum, strict, rewind, failsafe;
    bool restored;
    bool upgraded;         /* an upgrade was requested */
    int restored_branch;   /* of the last restore in place; 0: none */
    int long_transactions; /* open, with too many subtransactions for a snapshot */
    int64_t restored_rev;  /* what stands in the store since before that, nobody holds */
    int64_t lost_rev; /* the last before etcd was restored; whatever follows is later than it */
    bool tainted;     /* a fault that breaks S1 by itself: losses are not counted */
    struct host host[HOSTS];
    uint8_t cut[HOSTS][HOSTS]; /* from, to: how many partitions cut it */
    uint8_t repl_cut[HOSTS][HOSTS];
    bool no_failover[DATA_MAX]; /* its tag */
    int64_t tag_until_us;
    int64_t flap_until_us[DATA_MAX];
    bool etcd_may_go; /* between the beginning and the end of "cluster paused, then etcd away" */
    int64_t outage_ended_us; /* of the whole network; INT64_MAX: it lasts */
    int loss_permille;
    int64_t delay_us; /* added to every message, now and then */

    struct dcs dcs;
    struct txn ghost[GHOSTS_MAX]; /* what replaced processes have yet to send (faults_host.c) */
    int ghosts;
    struct branch branch[BRANCHES_MAX];
    int n_branches;
    struct pg pg[DATA_MAX];
    struct guard guard[DATA_MAX];
    struct node node[DATA_MAX];
    struct sim_pooler pooler;
    struct paused_round paused;
    int limits; /* the level in the settings: 0, or 1 once they were raised */
    struct wal_place raised[BRANCHES_MAX]; /* where a primary has written the higher level */
    int n_raised;
    bool archive_hangs;
    int archive_outages;       /* faults that are under way */
    int64_t archive_needed_us; /* when that outage last had a reason to go on */

    const struct focus *focus; /* NULL: the common dice */
    bool quiet;                /* after healing: liveness counts */
    int64_t healed_us;
    bool healed_primary, healed_copies; /* seen since then */
    int64_t stalled_us[DATA_MAX];
    int64_t exposed_us;    /* since when /sync lacks a commit that a restart has shown */
    bool any_site_allowed; /* at some time of this run */
    int64_t misplaced_us;  /* since when it names a standby in a forbidden site */
    int64_t overlooked_us; /* since when commits wait for an answer that was given */
    bool loss_forgiven;
    int64_t forgiven_mod; /* of `confirmed`, which a person gave up */
    int last_leader;
    struct evidence evidence[DATA_MAX];
    struct source_fault source[DATA_MAX][SOURCE_MAX];
    const char *broken; /* the invariant, NULL: none */
    char broken_why[256];
    struct counters counters;
    bool tracing;
    int n_trace;
    char (*trace)[TRACE_LINE];
};

/* sim.c */
/* Who has the tag `clonefrom`, in every second life: no dice, so that the other lives stay what they were. */
static inline int sim_clonefrom(const struct sim *sim)
{
    return (int)(sim->seed % (2 * DATA_MAX));
}
/* synchronous_node_count begins as 2 or 3 in a third of the runs, whether or not there are that many standbys. */
static inline int sim_sync_count(const struct sim *sim)
{
    if (sim->focus != NULL && sim->focus->wide)
        return 3;
    return sim->seed % 3 != 0 ? 1 : 2 + (int)(sim->seed / 3 % 2);
}
/* In some runs one member reports its position as Patroni does, and does not vote (S9). */
static inline bool sim_cannot_vote(const struct sim *sim, int node)
{
    return sim->seed % 13 == 0 && node == 1;
}
/* In some runs one member leaves its name out of /status, as Patroni and earlier releases do. */
static inline bool sim_hides_author(const struct sim *sim, int node)
{
    return sim->seed % 13 <= 1 && node == (int)(sim->seed % 2);
}
static inline bool sim_deletes_after_failed_rewind(const struct sim *sim)
{
    return sim->seed % 4 != 1;
}
/* The tag replicatefrom, in three runs of 17: the last node follows the one before it, all nodes form a chain, or
 * the last two name each other. */
static inline int sim_replicatefrom(const struct sim *sim, int node)
{
    uint64_t shape = sim->seed % 17;
    if (sim->n < 3 || shape > 2 || (shape != 1 && node < sim->n - 1 - (shape == 2)))
        return NODE_NONE;
    return shape == 2 && node == sim->n - 2 ? node + 1 : node - 1;
}
/* What `config` says there. */
static inline int64_t sim_ttl_ms(const struct sim *sim, const struct kv *kv)
{
    int64_t ttl_ms = kv->config.setting[SETTING_TTL_MS];
    return ttl_ms != 0 ? ttl_ms : sim->ttl_ms;
}
/* After healing a lease that is so much longer may have to run out, and its trace to grow old. */
static inline int64_t sim_grace_us(int64_t longer_ms)
{
    return 2 * MS(longer_ms);
}
/* In some lives the first node begins with somebody's data, in half of those the second one with its
 * standby's, and the sidecars tell each other who has any (managed etcd); no dice either. */
static inline bool sim_moved(const struct sim *sim)
{
    return sim->seed % 20 == 19;
}
/* A life with the faults that `focus` (which may be NULL) is about. */
void sim_init(struct sim *sim, uint64_t seed, const struct focus *focus);
void sim_run(struct sim *sim);
void sim_at(struct sim *sim, int64_t delay_us, const struct event *event);
bool sim_lives(const struct sim *sim, int host, enum proc proc);
void sim_freeze(struct sim *sim, int host, enum proc proc, bool frozen);
void sim_halt(struct sim *sim, int host, bool halted);
void sim_kill_proc(struct sim *sim, int host, enum proc proc);
bool link_up(const struct sim *sim, int from, int to);
bool repl_up(const struct sim *sim, int from, int to);
/* A message; lost when the network does not carry it. */
void net_send(struct sim *sim, int from, const struct event *event);
void say_line(struct sim *sim, int node, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

#include "tests/sim/parts.h"
