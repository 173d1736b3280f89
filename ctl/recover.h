#pragma once
/* The members' state, which `recover-quorum` collects before it asks for confirmation (E4). */
#include "cluster/sync_state.h"
#include "ctl/ctl.h"

/* The state of one configured member, as reported by its sidecar and its etcd. */
struct recover_member {
    const char *name;
    const char *api_url;
    const char *client_url;
    bool rest;   /* GET /pgvigil/etcd was answered */
    bool data;   /* has etcd data */
    bool pgdata; /* has a PostgreSQL data directory */
    bool witness;
    char status_message[LIMIT_REASON];
    bool etcd;       /* its etcd answers */
    uint64_t member; /* its etcd member ID */
    bool learner;
    uint64_t leader; /* raft leader that it sees; 0: none */
    uint64_t raft_index;
    int64_t revision;
    char state[LIMIT_NAME]; /* PostgreSQL's state */
    char role[LIMIT_NAME];
    int64_t timeline;
    int64_t position;
};

struct recover_survey {
    size_t n;
    struct recover_member members[LIMIT_MEMBERS];
    struct sync_state sync; /* /sync, read from the survivor with the newest etcd data */
    bool sync_known;
};

/* Queries every configured member. Each unreachable member takes several seconds. */
void recover_survey(struct ctl *ctl, struct recover_survey *ret_survey);
void recover_print_members(const struct recover_survey *survey);
/* Returns the first member that sees a raft leader, or NULL if there is no quorum. */
const struct recover_member *recover_find_member_in_quorum(const struct recover_survey *survey);
/* Returns a member that sees a different raft leader, which means that there are two quorums, or
 * NULL. */
const struct recover_member *recover_find_member_in_second_quorum(
    const struct recover_survey *survey);
/* Returns the member that should bootstrap the new etcd cluster: the one with the newest etcd data,
 * then the newest PostgreSQL data. Returns NULL if no reachable member has data. Does no I/O. */
const struct recover_member *recover_best_member(const struct recover_survey *survey);
const struct recover_member *recover_find_member(const struct recover_survey *survey,
                                                 const char *name);
/* Returns true if a reply of GET /pgvigil/etcd shows a voter. Unless `former` is NULL, the voter
 * must also have a different member ID than `former`, which shows that it has left its previous
 * etcd cluster. */
bool recover_is_voter(const json_t *peer_status, const struct recover_member *former);
