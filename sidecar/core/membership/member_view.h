#pragma once
/* What the decision about the pod's etcd member may look at: plain data, with `now` in it. */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/instant.h"
#include "base/limits.h"

/* What lies beside the data, on both volumes (E1). */
struct member_mark {
    uint64_t cluster_id;
    uint64_t member_id;
    int64_t generation; /* E4: of the quorum; higher each time that a person has it made anew */
    int64_t ordered;    /* of one that was ordered here and is not agreed on; 0: none */
};

/* What one configured member's sidecar says of itself (GET /pgvigil/etcd); our own is built alike. */
struct member_word {
    bool data; /* E1: etcd data, PGDATA, a mark */
    bool pgdata;
    bool mark;
    uint64_t cluster_id; /* of the mark; 0: none, or not readable */
    uint64_t member_id;  /* of the mark: who its data are */
    int64_t generation;  /* of the mark */
    int64_t ordered;     /* of the mark; of our own word only */
    bool founds;         /* a person has ordered a new quorum there, a moment ago */
    bool wants;          /* has no data and asks to be let in (E1, E3) */
    int64_t tries;       /* joins in vain since then */
    bool running;        /* its etcd answers it */
    bool voter;          /* and is a voter that sees a quorum */
    uint64_t leader;     /* of that quorum */
    bool witness;
    bool plaintext; /* its etcd has certificates to use but may still accept plaintext */
    size_t n_heard; /* E3: whom its etcd heard when; only while somebody asks */
    struct member_heard {
        uint64_t id;
        int64_t ago_ms;
    } heard[LIMIT_MEMBERS];
};

/* A configured member. */
struct member_peer {
    char name[LIMIT_NAME];
    char peer_url[LIMIT_URL];
    char api_url[LIMIT_URL];
    bool answered; /* lately */
    struct member_word word;
};

/* A member as the etcd cluster lists it. */
struct member_listed {
    uint64_t id;
    char name[LIMIT_NAME]; /* "": added, never started */
    char peer_url[LIMIT_URL];
    bool learner;
    /* As its own endpoint told the raft leader's sidecar; upkeep only. */
    bool healthy;
    int64_t db_bytes;
    int64_t db_used_bytes;
    bool may_shrink; /* not defragmented for want of space in the last MEMBER_SHRINK_MS */
};

struct member_guard {
    bool connected;
    int64_t away_ms;            /* since it was connected, or we began */
    bool alive;                 /* something of etcd's tree runs */
    bool running;               /* etcd itself does */
    bool program_known;         /* where etcd lies and which options it takes */
    char trouble[LIMIT_REASON]; /* why it could not be found or started; "" */
    int failures;         /* times that it ended by itself since it last answered for a while */
    int data_failures;    /* of them, those since its data began */
    int retired;          /* ends in a row with status 0, since then as well */
    struct mono start_at; /* not before */
};

/* Our own member as it answers. */
struct member_self {
    bool answers;
    struct mono silent_since; /* while it does not answer */
    uint64_t id;
    uint64_t cluster_id;
    uint64_t leader;              /* raft leader; 0: none */
    struct mono leaderless_since; /* while leader is 0 */
    bool learner;
    bool no_space;
    int64_t revision;
};

struct member_list {
    bool fresh; /* linearizable, lately: a quorum said so */
    uint64_t cluster_id;
    size_t n;
    struct member_listed members[LIMIT_MEMBERS];
};

/* What the ports of our running etcd accept. */
enum member_listens {
    MEMBER_LISTENS_UNKNOWN,
    MEMBER_LISTENS_PLAIN, /* or TLS that our own certificate does not pass */
    MEMBER_LISTENS_BOTH,  /* clients with or without TLS, peers without */
    MEMBER_LISTENS_TLS,
};

/* E6 */
struct member_tls {
    bool negotiates; /* pgvigil.tls is set: the scheme of the peer URLs follows the cluster */
    bool may_switch; /* every member verifies the others */
    bool settled;    /* this node has seen the cluster on TLS */
    bool data_plain; /* our etcd data lists us with an http peer URL */
    enum member_listens listens;
};

/* A person's word (E4), settled when it was given: what is seen later does not change it. */
enum member_order {
    MEMBER_ORDER_NONE,
    MEMBER_ORDER_JOIN,  /* the others have a quorum: what we have is given up for it */
    MEMBER_ORDER_FOUND, /* they are lost for good: a new one, out of our data if there are any */
};

struct member_view {
    struct mono now;
    size_t n; /* configured */
    size_t self;
    struct member_peer peers[LIMIT_MEMBERS]; /* as configured, ourselves included; 0 founds */
    bool disk_known;
    bool marks_complete;             /* the same mark on every volume */
    char disk_trouble[LIMIT_REASON]; /* "": none */
    bool stopping;
    bool unasked; /* not everybody has had the chance to say what is there (E4) */
    bool young;   /* we began less than MEMBER_YOUNG_MS ago */
    struct member_guard guard;
    struct member_self me;
    struct member_list list;
    struct member_tls tls;
    size_t max_learners;
    uint64_t tried_id; /* the entry under which we tried to join last; 0: never */
    enum member_order order;
    int64_t founding; /* the generation of the quorum that is ordered; FOUND only */
    /* part 3 */
    bool we_lead_postgres; /* under a fresh lease */
    bool may_move;         /* no move in the last MEMBER_MOVE_MS */
    /* E5 */
    int64_t quota_bytes;
    bool may_compact; /* not compacted lately */
    bool may_defrag;  /* none lately */
};
