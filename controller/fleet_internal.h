#pragma once
/* What fleet.c (what is done) and fleet_look.c (what is read) share. */
#include "controller/core/roll.h"
#include "controller/fleet.h"
#include "controller/member_alarms.h"
#include "controller/store/voters.h"

enum fleet_object { FLEET_SET, FLEET_WITNESS, FLEET_NODES, FLEET_OBJECTS };

struct fleet {
    struct fleet_spec spec;
    const struct store *store;
    bool active;

    /* As last read. */
    struct source *timer;
    struct http_call *look;
    enum fleet_object object; /* that is being read */
    bool throttled;           /* the last round was cut short by a Retry-After */
    bool set_known;
    int replicas;
    char revision[LIMIT_LABEL];
    char stamp[LIMIT_LABEL];
    bool witness_known;
    bool witness_exists;
    bool witness_complete;
    char witness_stamp[LIMIT_LABEL];
    size_t pod; /* whose node is being read */
    struct member_alarms *alarms;
    struct voters *voters; /* NULL while there is no store */

    /* What is being done. */
    struct source *pause; /* until its effect can be seen */
    struct http_call *call;
    const char *doing; /* static, for the log */
    struct mono healthy_since;
    struct mono barren_since;
    struct mono stuck_since;
    struct mono broken_since;
    struct mono staying_since;
    struct mono moved_at;       /* the last switchover away from a cordoned node; 0: none */
    struct names leaving;       /* whose pods were seen beyond the number of replicas */
    char removed[LIMIT_NAME];   /* the member that was removed last, until its pod is back */
    char restarted[LIMIT_NAME]; /* the member that was told to restart last */
    struct mono restarted_at;
    struct etcd_call *write; /* of pgvigil/rollout */
    char said[LIMIT_REASON]; /* as last written there */
};

/* fleet_look.c */
void fleet_look_begin(struct fleet *fleet);
