#pragma once
/* State shared by the rollout's actions and its polling of Kubernetes objects. */
#include "controller/core/rollout.h"
#include "controller/rollout_runner.h"
#include "controller/member_alarms.h"
#include "controller/dcs/voters.h"

enum fleet_object { FLEET_SET, FLEET_WITNESS, FLEET_NODES, FLEET_OBJECTS };

struct fleet {
    struct fleet_spec spec;
    const struct store *store;
    bool active;

    /* Polling of the Kubernetes objects, and its latest results. */
    struct source *timer;
    struct http_call *look;
    enum fleet_object object; /* the kind of object that is being read */
    bool throttled;           /* the last round was cut short by a Retry-After */
    bool set_known;
    int replicas;
    char revision[LIMIT_LABEL];
    char stamp[LIMIT_LABEL];
    bool witness_known;
    bool witness_exists;
    bool witness_complete;
    char witness_stamp[LIMIT_LABEL];
    size_t pod; /* index of the pod whose node is being read */
    struct member_alarms *alarms;
    struct voters *voters; /* NULL while there is no etcd client */

    /* The action in progress, and the history that decisions depend on. */
    struct source *pause; /* delays the next action until the last one's effect is visible */
    struct http_call *call;
    const char *doing; /* name of the action, for the log; static */
    struct mono healthy_since;
    struct mono barren_since;
    struct mono stuck_since;
    struct mono broken_since;
    struct mono staying_since;
    struct mono moved_at; /* the last switchover away from a cordoned node; 0: none */
    struct names leaving; /* members whose pods were seen with an ordinal beyond spec.replicas */
    char removed[LIMIT_NAME];   /* the last member removed; cleared when its pod reappears */
    char restarted[LIMIT_NAME]; /* the member that was last asked to restart */
    struct mono restarted_at;
    struct etcd_call *write; /* write of pgvigil/rollout in flight */
    char said[LIMIT_REASON]; /* summary of the value last written to pgvigil/rollout */
};

/* Starts a round of reading the StatefulSet, the witness's Deployment and the nodes. */
void fleet_look_begin(struct fleet *runner);
