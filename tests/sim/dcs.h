#pragma once
/* A model of etcd: three members on hosts that partitions take along, raft terms and elections, a
 * deposed leader that goes on answering for a while, leases that an election extends by ttl + election
 * timeout, one linear history of the keys. The keys are values of the simulation, not text. */
#include <stdint.h>

#include "base/err.h"
#include "cluster/lease.h"
#include "cluster/lsn.h"
#include "cluster/member.h"
#include "tests/sim/queue.h"
#include "tests/sim/upgrade.h"

enum { DATA_MAX = 5, NODE_NONE = -1, ETCD_MEMBERS = 3, LEASES_MAX = 1024, HISTORY_MAX = 256 };

typedef uint8_t node_set; /* bit i: node i */

struct kv_member {
    bool exists;
    int64_t lease;
    enum member_state state;
    enum member_role role;
    bool nosync, nofailover;
    bool streaming;
    bool checkpoint_pending;
    bool pause;
    bool votes;
    bool stalled, verified, resumes, complete, closed, unproven, replay_waits;
    int64_t replay_ms;
    bool superseded, unfinished;
    uint32_t timeline;
    lsn_t location; /* primary */
    lsn_t received;
    lsn_t replayed;
};

/* What a person changes in `config` while the cluster lives; 0: as it began. */
enum setting {
    SETTING_PAUSE,
    SETTING_SYNC_OFF,
    SETTING_FAILSAFE_OFF,
    SETTING_TTL_MS,
    SETTING_OTHER_MODE, /* on instead of quorum, or the reverse */
    SETTING_OTHER_STRICT,
    SETTING_SYNC_COUNT,
    SETTING_STANDBY_CLUSTER, /* enum site_kind */
    SETTINGS
};

/* SITE_PROMOTING: standby_cluster was removed, and its copy in pgvigil/remote still exists. */
enum site_kind { SITE_PRIMARY, SITE_STANDBY, SITE_PROMOTING };

/* All keys at one revision. */
struct kv {
    int64_t rev;
    struct {
        bool exists;
        int owner;
        int64_t lease, create, mod;
        int64_t deleted; /* the revision of its last deletion */
        bool loss_accepted;
    } leader;
    struct {
        bool exists;
        int owner;
        int64_t lease, mod;
        bool released, lifted;
        bool crashed, offers_wal;
        struct race race;
    } holder;
    struct {
        bool exists;
        int leader;
        node_set standbys;
        int quorum;
        int64_t mod;
    } sync;
    struct {
        bool exists;
        int64_t create, mod, lease;
        uint64_t system_id;
    } initialize;
    struct {
        bool exists;
        int64_t setting[SETTINGS];
        int64_t mod;
    } config;
    struct {
        bool exists;
        int leader, candidate;
        int64_t mod;
    } failover;
    struct {
        bool exists;
        int branch;
        lsn_t lsn;
        int64_t mod;
    } confirmed;
    struct {
        node_set names;
        int64_t mod; /* 0: never written */
    } failsafe;
    int64_t renewed; /* mod_revision of the trace that each renewal leaves; 0: none */
    int64_t renewed_ttl_ms;
    int64_t history_mod;
    struct reserved {
        int64_t mod;
        uint32_t timeline;
        int by;
        enum race_basis basis;
    } reserved;
    int64_t timeline_mod;
    uint32_t timeline;
    int history_branch, history_author; /* once it was written */
    struct kv_upgrade upgrade;
    lsn_t optime;
    struct {
        int64_t mod; /* 0: absent */
        int primary; /* that wrote it; NODE_NONE: a standby leader did */
        int branch;

    } status;
    struct kv_member member[DATA_MAX];
    int64_t data_id[DATA_MAX];
};

void dcs_init(struct sim *sim);
/* The raft of all members and the leases: every 100 ms. */
void dcs_tick(struct sim *sim);
bool dcs_move_leader(struct sim *sim, int to);
/* NULL when that revision is not kept any more. */
const struct kv *dcs_at(const struct sim *sim, int64_t rev);
const struct kv *dcs_now(const struct sim *sim);
int dcs_host(int member);
/* The raft leader of the highest term that has a quorum, NODE_NONE: none. */
int dcs_raft_leader(const struct sim *sim);
/* False in runs whose focus rules out a lease that ends before its time. */
bool dcs_may_expire_early(const struct sim *sim);
/* The process of this host's member has ended. */
void dcs_host_died(struct sim *sim, int host);
