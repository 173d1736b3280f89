#pragma once
/* The state of one simulated release (README.md). Times are in milliseconds, and 0 means never. */
#include "cluster/upgrade.h"
#include "tests/sim/rng.h"

enum {
    TICK_MS = 500,
    GRACE_MS = 120000,
    TTL_MS = 10000,
    DATA_SLOTS = 4, /* pods by ordinal; the witness's pods follow */
    SLOTS = DATA_SLOTS + 3,
    VOTERS = 3,
    WITNESS = 2, /* as a voter */
    NOBODY = -1,
};

enum sim_volume { DATA, ETCD, VOLUMES };

struct sim_template {
    int revision;
    enum defect { SOUND, IMAGE_MISSING, START_FAILS } defect;
    enum programs { OLD_PROGRAMS, BOTH_PROGRAMS, NEW_PROGRAMS } programs;
};

struct sim_pod {
    int uid; /* 0: it does not exist */
    struct sim_template template;
    int64_t created_at, deleted_at;
    bool gated, scheduled, running, ready, was_ready, unreachable, ended;
    bool replacing, refitting, detached, exempt, labelled;
    int source_uid;
};

struct sim_claim {
    int uid; /* 0: it does not exist */
    int version, size_gb, values_gb, replaced_pod;
    int64_t created_at, accepted_at;
    uint32_t accepted_timeline;
    bool bound, deleting, unprotected, replace;
};

struct sim_workloads {
    int version;
    struct sim_template data, witness;
    int replicas, retained, size_gb;
    bool witness_off, witness_outdated, witness_has_pods;
};

struct sim_api { /* each part has its own watch */
    struct sim_pod pods[SLOTS];
    struct sim_claim claims[DATA_SLOTS][VOLUMES];
    struct sim_workloads workloads;
};

struct sim_keys {
    int leader, sync_leader, sync_standby;
    uint32_t timeline;
    bool paused;
    struct sim_upgrade {
        enum upgrade_phase phase;
        int id, leader; /* the id is a revision */
        int64_t since, until;
    } upgrade;
    struct sim_member_key {
        bool registered, running, streaming, cloning;
        int64_t expires_at;
    } members[DATA_SLOTS];
    bool waiting[DATA_SLOTS + 1]; /* pgvigil/stops; the witness is last */
    int64_t waiting_written_at;
};

struct sim_node {    /* what the API does not show of a slot */
    int64_t next_at; /* of the pod's next change */
    int64_t down_since, down_until, cordoned_until;
    bool silent;   /* the kubelet is down too */
    bool stopping; /* the member has begun to shut down */
    bool has_etcd_data, has_data, has_all_commits, streaming;
    int64_t joins_at, streams_at, was_streaming_at;
    bool deleted_by_controller;
};

enum watch { WATCH_PODS, WATCH_CLAIMS, WATCH_WORKLOADS, WATCHES };

struct world {
    struct rng rng;
    int64_t now;
    int last_id;
    struct sim_api api;
    struct sim_keys keys;
    struct sim_node nodes[SLOTS];
    struct sim_template previous; /* for a rollback */
    int64_t voted_at[VOTERS];     /* when each was last up and not about to stop */
    int64_t serving_since, elects_at, scaled_at, applied_at, upgraded_at;
    int64_t hangs_until[WATCHES], controller_down_until;
    bool faulty;       /* faults are still being injected */
    bool reports_done; /* the controller's last word on the rollout */
    bool abandoned;    /* an administrator has deleted the last copy, which ends the run */
    bool verbose;
    const char *broken; /* the first check that has failed */
    const char *how;
};

enum { TEMPLATE_GB = 10 }; /* the StatefulSet's frozen size */

void world_note(const struct world *world, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Returns a random time between `low_s` and `high_s` from now, mostly an early one. */
int64_t world_soon(struct world *world, int low_s, int high_s);
bool world_is_alive(const struct world *world, int slot);
/* Returns the voter that runs in the slot, or NOBODY. */
int world_voter_of(int slot);
bool world_etcd_is_up(const struct world *world, int slot);
int world_votes(const struct world *world);
bool world_can_start_postgres(const struct world *world, int slot);
bool world_runs_postgres(const struct world *world, int slot);
bool world_is_serving(const struct world *world);
