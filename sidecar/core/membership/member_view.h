#pragma once
/* The input of member_decide: plain data, observed at `now`. */
#include <stddef.h>
#include <stdint.h>

#include "base/instant.h"
#include "base/limits.h"

/* The contents of the marker file, which is stored on both volumes (E1). */
struct member_marker {
    uint64_t cluster_id;
    uint64_t member_id;
    int64_t generation; /* increases each time an administrator rebuilds the quorum (E4) */
    /* Generation of a rebuild that was requested here and is unconfirmed; 0: none. */
    int64_t requested;
};

/*
 * The status that a configured member's sidecar reports in GET /pgvigil/etcd. This member's own
 * status has the same form.
 */
struct member_peer_status {
    bool data; /* it has etcd data */
    bool pgdata;
    uint32_t origin; /* without pgdata: the ORIGIN_ facts of its state directory */
    bool marker;
    uint64_t cluster_id; /* from the marker; 0: none, or not readable */
    uint64_t member_id;  /* from the marker: the member that the data belongs to */
    int64_t generation;  /* from the marker */
    int64_t requested;   /* from the marker; set only in our own status */
    bool rebuilding;     /* an administrator has just requested a quorum rebuild there */
    bool rebuild_failed; /* etcd exited with this data; set only in our own status */
    bool wants_to_join;  /* it has no data and asks to be added (E1, E3) */
    int64_t tries;       /* attempts to join under its latest member ID */
    bool running;        /* its etcd responds */
    bool voter;          /* its etcd is a voter and has a raft leader */
    uint64_t leader;     /* member ID of that raft leader */
    bool witness;
    bool too_old;   /* its etcd exits, and another member has a later series */
    bool plaintext; /* its etcd has certificates to use but may still accept plaintext */
    /* When its etcd last heard from each member; only while a member asks to join (E3). */
    size_t n_contacts;
    struct member_contact {
        uint64_t id;
        int64_t ago_ms;
    } contacts[LIMIT_MEMBERS];
};

/* What the metrics of a member's etcd show about its disk. */
struct member_flushes {
    bool current;  /* they were just read, because requests to etcd are late or failing */
    bool leads;    /* it was the raft leader then */
    bool slow;     /* in the last few seconds, two flushes took over 0.5 s, or one over 1 s */
    bool was_slow; /* one took over 0.5 s in the last minute */
    int worst_ms;  /* in the last few seconds, one took over 256, 512 or 1024 ms, or 0 */
};

/* A configured member. */
struct member_peer {
    char name[LIMIT_NAME];
    char peer_url[LIMIT_URL];
    char api_url[LIMIT_URL];
    bool answered; /* its sidecar responded within MEMBER_ANSWER_MS */
    struct member_peer_status status;
    struct member_flushes flushes;
    int series; /* of its etcd, as last seen: 306 for 3.6; 0: unknown */
};

/* An entry of etcd's member list. */
struct member_listed {
    uint64_t id;
    char name[LIMIT_NAME]; /* "": added, never started */
    char peer_url[LIMIT_URL];
    bool learner;
    /* The member's health and database size, as reported by its own endpoint. */
    bool healthy;
    int64_t db_bytes;
    int64_t db_used_bytes;
    bool may_defrag; /* not defragmented for NOSPACE in the last MEMBER_NOSPACE_DEFRAG_MS */
};

struct member_guard {
    bool connected;
    int64_t disconnected_ms;       /* time since it was last connected, or since our start */
    bool alive;                    /* a process of etcd's tree is running */
    bool running;                  /* etcd itself is running */
    bool program_known;            /* etcd's path and version are known */
    int series;                    /* as in member_peer */
    char last_error[LIMIT_REASON]; /* why etcd could not be found or started, or "" */
    /* failed starts and unexpected exits since etcd last ran steadily */
    int failures;
    int data_failures;    /* unexpected exits with the current data */
    int clean_exits;      /* consecutive unexpected exits with status 0, with the current data */
    struct mono start_at; /* do not start etcd before this time */
};

/* The status of our own etcd member. */
struct member_self {
    bool answers;
    struct mono silent_since; /* valid while it does not respond */
    uint64_t id;
    uint64_t cluster_id;
    uint64_t leader;              /* raft leader; 0: none */
    struct mono leaderless_since; /* while leader is 0 */
    bool learner;
    bool no_space;
    int64_t revision;
};

struct member_list {
    bool current; /* from a recent linearizable read, so a quorum confirmed it */
    uint64_t cluster_id;
    size_t n;
    struct member_listed members[LIMIT_MEMBERS];
};

/* What the ports of our running etcd accept. */
enum member_listens {
    MEMBER_LISTENS_UNKNOWN,
    MEMBER_LISTENS_PLAIN, /* plaintext only, or TLS that rejects our own certificate */
    MEMBER_LISTENS_BOTH,  /* clients with or without TLS, peers without */
    MEMBER_LISTENS_TLS,
};

/* The state of turning TLS on (E6). */
struct member_tls {
    bool undecided;   /* the file neither configures TLS nor states that it is off */
    bool negotiates;  /* pgvigil.tls is set: the scheme of the peer URLs follows the cluster */
    bool may_switch;  /* every member verifies the others' certificates */
    bool established; /* this node has seen the cluster on TLS */
    bool data_plain;  /* our etcd data lists us with an http peer URL */
    enum member_listens listens;
};

/* An administrator's recovery request (E4). Its kind is fixed when the request is accepted. */
enum member_request {
    MEMBER_REQUEST_NONE,
    MEMBER_REQUEST_JOIN,    /* discard the local data and join the other members' quorum */
    MEMBER_REQUEST_REBUILD, /* create a new cluster, from the local data if there is any */
};

struct member_view {
    struct mono now;
    size_t n; /* number of configured members */
    size_t self;
    /* The configured members, including this one. The first is the bootstrap member. */
    struct member_peer peers[LIMIT_MEMBERS];
    bool disk_known;
    bool markers_complete;         /* every volume has the same marker file */
    char disk_error[LIMIT_REASON]; /* "": none */
    bool stopping;
    bool awaits_peers; /* not all peers have had the chance to report yet (E4) */
    bool just_started; /* this sidecar started less than MEMBER_STARTUP_MS ago */
    struct member_guard guard;
    struct member_self me;
    struct member_list list;
    struct member_tls tls;
    size_t max_learners;
    uint64_t tried_id; /* the member ID of our last attempt to join; 0: none */
    enum member_request request;
    int64_t new_generation; /* with MEMBER_REQUEST_REBUILD: the generation of the new quorum */
    /* Raft leader placement. */
    /* this node is a running primary with over half its lease left and no plan in progress */
    bool we_lead_postgres;
    bool holds_leader_key;
    bool may_move_off_slow; /* raft leadership was not moved in the last MEMBER_SLOW_MOVE_MS */
    bool may_move;          /* raft leadership was not moved in the last MEMBER_MOVE_MS */
    int unhealthy_refusals; /* consecutive operations that etcd refused with "unhealthy cluster" */
    /* Maintenance (E5). */
    int64_t quota_bytes;
    bool may_compact; /* no recent compaction */
    bool may_defrag;  /* no recent defragmentation */
};
