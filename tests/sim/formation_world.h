#pragma once
/* The inside of the simulated membership: three nodes, what lies on them and who hears whom (formation_world.c);
 * what they do, what befalls them, and a person's orders (formation.c). */
#include "sidecar/core/membership/member_core.h"
#include "tests/sim/sim.h"

enum {
    NODES = 3,
    FOUNDER = 0,
    LISTED_MAX = NODES + 1,
    QUORUMS_MAX = 16,
    IDS_MAX = 256,
    TICK_MS = 500,
    SEEN_MS = 2 * TICK_MS, /* what has lasted so long is known to who asks */
    LOOKED_MS =
        10000, /* so long a person looks at what a node says, and at what came of an order */
    HEALED_S = 200,
    END_S = 300
};

struct volume {
    bool data; /* of etcd */
    int quorum;
    uint64_t member;
    int64_t log;
    bool marked, pgdata;
    struct member_marker mark;
};

struct pg_paths {
    bool up, cut; /* the node; its network */
    bool running; /* its etcd */
    int retired;
    const char *rule; /* the last one */
    int64_t says_ms;  /* since when */
    enum member_request order;
    int64_t founding;
    uint64_t tried;
    struct volume disk;
    struct member_peer_status word; /* as it says it */
    bool spoke;        /* before it has looked at its disk it says nothing that counts */
    int64_t silent_ms; /* while its etcd knows no leader */
    struct {
        struct member_peer_status word;
        int64_t at_ms; /* 0: never */
    } known[NODES];
    int64_t heard_ms[IDS_MAX]; /* when its etcd last heard that member; 0: never */
    int64_t up_ms, joined_ms;  /* when it comes or came back; when its network does */
};

struct listed {
    uint64_t id;
    int node;
    bool started, learner;
};

/* Members with one history: the first one, and each that a person had made anew (E4). */
struct quorum {
    uint64_t cluster;
    int64_t log;
    int64_t led_ms; /* since when it has a leader; 0: it has none */
    int n;
    struct listed list[LISTED_MAX];
};

struct formation {
    struct rng rng;
    int64_t now_ms, ordered_ms; /* the last order */
    struct pg_paths place[NODES];
    uint64_t ids;
    int n_quorums;
    struct quorum quorum[QUORUMS_MAX];
    struct quorum *seen; /* by whose turn it is; NULL: none has a leader for it */
    int leader;          /* of that */
    struct member_view view;
};

bool world_reach(const struct formation *f, int a, int b);
const struct listed *world_listed_id(const struct quorum *quorum, uint64_t id);
const struct quorum *world_quorum_of(const struct formation *f, int node);
bool world_serves(const struct formation *f, int node);
bool world_votes(const struct formation *f, int node);
int world_voters(const struct quorum *quorum);
int world_raft_leader(const struct formation *f, const struct quorum *quorum);
void world_look(struct formation *f, int node);
void world_speak(struct formation *f, int node);
bool world_was_removed(const struct formation *f, int node, int by);
void world_hear(struct formation *f);
void world_replicate(struct formation *f, const struct quorum *quorum, int leader);
void world_commit(struct formation *f, struct quorum *quorum, int leader);
void world_fill(const struct formation *f, int node, struct member_view *view);
