#pragma once
/* State shared by the rollout's actions and its polling of Kubernetes objects. */
#include "controller/core/rollout.h"
#include "controller/dcs/voters.h"
#include "controller/member_alarms.h"
#include "controller/rollout_runner.h"

enum rollout_poll_object { ROLLOUT_POLL_STATEFUL_SET, ROLLOUT_POLL_WITNESS, ROLLOUT_POLL_NODES };

struct rollout_runner {
    struct rollout_runner_spec spec;
    const struct dcs *dcs;
    bool active;

    /* Polling of the Kubernetes objects, and its latest results. */
    struct source *timer;
    struct http_call *poll_call;
    enum rollout_poll_object object; /* the kind of object that is being read */
    bool throttled;                  /* the last round was cut short by a Retry-After */
    bool set_known;
    int replicas;
    char revision[LIMIT_LABEL];
    char chart_revision[LIMIT_LABEL];
    bool witness_known;
    bool witness_exists;
    bool witness_complete;
    char witness_chart_revision[LIMIT_LABEL];
    size_t pod; /* index of the pod whose node is being read */
    struct member_alarms *alarms;
    struct voters *voters; /* NULL while there is no etcd client */

    /* The action in progress, and the history that decisions depend on. */
    struct source *pause; /* delays the next action until the last one's effect is visible */
    struct http_call *call;
    const char *action; /* name of the action, for the log; static */
    struct mono healthy_since;
    struct mono never_ready_since;
    struct mono stuck_since;
    struct mono broken_since;
    struct mono witness_waiting_since;
    struct mono cordon_switchover_at; /* the last switchover away from a cordoned node; 0: none */
    struct names leaving; /* members whose pods were seen with an ordinal beyond spec.replicas */
    char removed[LIMIT_NAME];   /* the last member removed; cleared when its pod reappears */
    char restarted[LIMIT_NAME]; /* the member that was last asked to restart */
    struct mono restarted_at;
    struct etcd_call *write;         /* write of pgvigil/rollout in flight */
    char last_written[LIMIT_REASON]; /* summary of the value last written to pgvigil/rollout */
};

/* Starts a round of reading the StatefulSet, the witness's Deployment and the nodes. `arg` is
 * the runner. */
void rollout_poll_begin(void *arg);
