#pragma once
/* Decides the next step of a rollout (docs/internals/controller.md). Pods are replaced one at a
 * time while the cluster is healthy: the witness, the standbys, then the former primary after a switchover.
 * Members with pending parameter changes are then restarted one at a time, standbys first. No I/O.
 *
 * The primary is restarted in place, without a switchover. A standby keeps its primary's higher
 * max_connections and similar limits, and would carry the old values over if it were promoted. */
#include "cluster/replay_time.h"
#include "controller/core/storage.h"
#include "controller/core/view.h"

enum {
    ROLLOUT_HEALTHY_MS = 10000,
    ROLLOUT_DISTURBED_MS = 2000, /* this long without etcd or a primary starts that time again */
    ROLLOUT_NEVER_READY_MS = 30000,
    ROLLOUT_RESTART_AGAIN_MS = 60000, /* minimum interval between restarts of the same member */
};

struct rollout_view {
    struct mono now;
    struct wall wall;
    const struct cluster_view *cluster;
    const struct pods *pods;
    const struct storage_view *storage; /* may be NULL */
    const char *set;                    /* the StatefulSet's name */
    const char *namespace;
    const char *primary_label; /* the value of the role label; may be NULL */
    char set_uid[LIMIT_UID];
    bool set_known; /* the StatefulSet was read, and its status reflects its latest generation */
    int replicas;   /* the wanted number of data pods; 0 without a StatefulSet */
    int retained;   /* by how many pods the controller has raised spec.replicas above that */
    int chart_replicas;               /* the value replicas; less than 1 if unknown */
    bool accept_slot_loss;            /* the value controller.acceptSlotLoss */
    bool can_detach;                  /* there is an object that can own a detached pod */
    const char *refusal;              /* why this revision must not be rolled out, or NULL */
    char revision[LIMIT_LABEL];       /* status.updateRevision */
    char chart_revision[LIMIT_LABEL]; /* annotation pgvigil/revision */
    bool witness_known;        /* the witness's Deployment was read, or is known to be absent */
    bool witness_exists;       /* false with external etcd */
    bool witness_outdated;     /* the Deployment has a pod of an earlier template */
    bool witness_replacing;    /* the controller has scaled it to 0 */
    bool witness_scaling_down; /* it is scaled to 0, but has not deleted its pods yet */
    bool witness_stopped;      /* somebody else has scaled it to 0 */
    bool witness_paused;
    char witness_failure[LIMIT_PENDING]; /* why its pod cannot be created, or "" */
    char witness_node[LIMIT_KUBE_NAME];  /* where a witness was last seen, or "" */
    struct names waiting; /* members that have not been allowed to stop (core/stops.h) */
    struct voters_view voters;
    struct mono unconfirmed_since[3]; /* of each voter; see quorum_doubts_vote */
    struct mono healthy_since;        /* since when all pods have been ready, or 0 */
    struct mono never_ready_since;    /* since when no data pod is known to have worked, or 0 */
    struct mono no_primary_since;
    struct mono witness_blocking_since;    /* see witness_may_block_data_pod */
    struct mono witness_stopped_since;     /* while data pods are wanted */
    struct mono scale_in_unsafe_since;     /* see scale_in_removes_needed_member */
    struct mono replacement_blocked_since; /* see replacement_is_blocked */
    struct mono replacement_wanted_since;
    struct mono refit_stopped_since;      /* see refit_holds_stopped_pod */
    struct mono replay_awaited_since;     /* by the switchover from this outdated primary, or 0 */
    struct replay_trend successor_replay; /* while the primary's pod is terminating */
    unsigned switchovers;                 /* attempts since the last step of a replacement */
    /* since when the terminating witness has waited for a data pod to vote, or 0 */
    struct mono witness_waiting_since;
    /* The chart's settings for this revision are in /config, and the members have reported their
     * pending restarts. */
    bool settings_current;
    /* members with a pending restart for a parameter that the chart sets */
    struct names pending_restarts;
    char restarted[LIMIT_NAME]; /* the member that was last asked to restart, or "" */
    struct mono restarted_at;
    char deleted_uid[LIMIT_UID]; /* the last pod deleted, which a watch that hangs does not show */
    struct mono deleted_until;
    /* Members whose PostgreSQL failed to start or runs on its fallback configuration. */
    struct names failed;
    struct names rewinding;  /* members that report a rewind, or have yet to be asked */
    struct names unchecked;  /* members whose alarms have not been read since the last action */
    struct mono stuck_since; /* since when there is no primary or no bootstrap yet, or 0 */
    struct wall settings_modified; /* when the settings ConfigMap was last modified; 0 if unknown */
    bool cordons_known;            /* nodes are watched, and those of all pods have been read */
    struct mono cordon_switchover_at; /* the last switchover away from a cordoned node, or 0 */
    struct removal_view {             /* see core/removal.h */
        struct names registered;      /* members with any key in etcd */
        struct names leased;          /* those whose member key has a lease */
        struct names seen, done;
    } removal;
    char image[LIMIT_IMAGE];          /* PostgreSQL's, in the StatefulSet */
    int leader_major;                 /* the version that the leader runs; 0 if unknown */
    struct upgrade_request {          /* see core/major_upgrade.h */
        int attempt;                  /* rises with each revision; 0: the values ask for none */
        char obstacle[LIMIT_PENDING]; /* the leader's last answer */
        struct mono retry_at;
    } upgrade;
};

enum rollout_action {
    ROLLOUT_DONE, /* all pods are up to date and ready, and the settings are in effect */
    ROLLOUT_WAIT,
    ROLLOUT_DELETE,
    ROLLOUT_SWITCHOVER,     /* switch over to `pod`, so that the primary's pod can be deleted */
    ROLLOUT_RESTART,        /* restart PostgreSQL in `pod` without deleting the pod */
    ROLLOUT_REMOVE_WITNESS, /* scale its Deployment to 0 */
    ROLLOUT_CREATE_WITNESS, /* scale it back to 1 */
    ROLLOUT_ADMIT_WITNESS,  /* lift the scheduling gate of `pod` */
    ROLLOUT_SCALE,          /* scale the StatefulSet to `replicas` */
    ROLLOUT_DETACH,         /* take `pod` out of the StatefulSet */
    ROLLOUT_ATTACH,         /* return it */
    ROLLOUT_REPLACE,        /* carry out `replacement` */
    ROLLOUT_UPGRADE,        /* request the major upgrade */
};

struct replacement_step { /* see core/replacement.h */
    enum replacement_action {
        REPLACEMENT_ACCEPT, /* or refuse, if a dry run of the new claims fails */
        REPLACEMENT_HOLD_POD,
        REPLACEMENT_DELETE_CLAIM,
        REPLACEMENT_UNPROTECT_CLAIM, /* Kubernetes counts even a pod that has ended as its user */
        REPLACEMENT_CREATE_CLAIM,
        REPLACEMENT_RELEASE_POD,
        REPLACEMENT_COMPLETE,
        REPLACEMENT_REFUSE,
    } action;
    int ordinal;
    enum claim_kind kind;
    uint64_t bytes; /* of the new claim */
    bool refit;     /* the step belongs to core/refit.h */
};

struct rollout_decision {
    enum rollout_action action;
    const struct pod *pod; /* set for the actions on a pod */
    int replicas;
    struct replacement_step replacement;
    const char *event;  /* the reason of a Warning Event to write, or NULL */
    const char *reason; /* for the log; static, or borrowed from the view */
};

/* Returns true if all data pods and the witness exist and are ready; readiness of an etcd member
 * implies that it votes. Outdated pods that are neither ready nor the leader are tolerated, because
 * replacing them may repair them. If both data voters are such pods, they must still vote. */
bool rollout_is_healthy(const struct rollout_view *view);
/* Returns the next step. An outdated pod with no running container (unscheduled, or without its
 * image) is deleted even in an unhealthy cluster, because that removes no vote and no running
 * standby, and may unblock the rest. So is a broken pod that the terminating witness is waiting
 * for. In both cases etcd must confirm that no needed vote is lost (core/quorum.h). */
struct rollout_decision rollout_decide(const struct rollout_view *view);

/* Returns true for a data pod of an old revision that is not terminating. One that is not ready
 * and not the leader is called broken. */
bool rollout_is_outdated(const struct rollout_view *view, const struct pod *pod);

/* Returns true if the chart has the value singleInstance. Scaling the StatefulSet does not count. */
bool rollout_is_single_instance(const struct rollout_view *view);
/* The same, and no other member is known. A rollback can bring that value back beside others. */
bool rollout_has_lone_member(const struct rollout_view *view);

/* Returns the data pod with that ordinal, or NULL. */
const struct pod *rollout_pod_at(const struct rollout_view *view, int ordinal);

/* Returns true if a data pod is within its deletion grace period. */
bool rollout_has_terminating_data_pod(const struct rollout_view *view);

/* Returns true if the terminating witness is waiting for a broken data pod that reports no vote,
 * while the witness and the other data pod still vote. */
bool rollout_witness_is_waiting(const struct rollout_view *view);

/* Returns true if no data pod has ever been ready, has a role label or is the leader. The
 * installation has then never worked. This also rules out a primary in failsafe mode, which has
 * been ready and keeps its label. */
bool rollout_was_never_ready(const struct rollout_view *view);
/* Returns the next outdated pod to recreate once rollout_was_never_ready has been true for 30 s, or
 * NULL. etcd is not consulted, because it may never have started. The lowest name goes first, since
 * the first two pods are etcd voters. */
const struct pod *rollout_next_pod_to_recreate(const struct rollout_view *view);

/* Returns the switchover target, or NULL: a ready standby of the newest revision, which in
 * synchronous mode must be named in /sync. With `avoid_cordoned`, pods on cordoned nodes are
 * skipped. One that has the copies of the logical slots is preferred, and then one that is not warming. */
const struct pod *rollout_switchover_target(const struct rollout_view *view, bool avoid_cordoned);
