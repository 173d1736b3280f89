#pragma once
/* Builds the response of Patroni's GET /cluster from the etcd keys. Used by the REST API and by
 * pgvigilctl, which reads etcd directly. */
#include <jansson.h>

#include "cluster/lsn.h"
#include "cluster/sync_state.h"

/* Cluster-wide data that a member's entry needs besides its own key. All pointers are borrowed. */
struct cluster_facts {
    const char *leader;            /* "" if there is no leader */
    const struct sync_state *sync; /* NULL: not known */
    lsn_t optime;                  /* the leader's WAL position, from /status */
    bool quorum_mode;              /* synchronous_mode is quorum */
};

/* Builds a member's entry (new reference). `member` is the value of members/<name>, or any
 * object. */
json_t *cluster_member_json(const struct cluster_facts *facts, const char *name,
                            const json_t *member);
/* Returns a new reference to an object with the name and the fields of pgvigil/witness/<name>. */
json_t *cluster_witness_json(const char *name, const json_t *witness);
/* Adds `scheduled_switchover` if `failover`, the value of /failover or NULL, has a scheduled
 * time. */
void cluster_add_schedule(json_t *cluster, const json_t *failover);
/* Sorts the members by name, as Patroni does. */
void cluster_sort_members(json_t *members);
