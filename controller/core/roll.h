#pragma once
/* The roll (design part 9): one pod at a time, standbys first, then a switchover, then the old
 * primary; nothing is deleted before everything that is needed then is well. Then the parameters that
 * wait for a restart: one member at a time, standbys first, the primary in place. Pure.
 *
 * In place, and not by a switchover: a standby keeps what its primary had where that was more
 * (max_connections and the like), so that it would take the old value along when it is promoted. */
#include "controller/core/view.h"

enum {
    ROLL_HEALTHY_MS = 10000,
    ROLL_BARREN_MS = 30000,
    ROLL_RESTART_AGAIN_MS = 60000, /* a member that waits for a restart still, or again */
};

struct roll_view {
    struct mono now;
    const struct cluster_view *cluster;
    const struct pods *pods;
    const char *set;            /* the StatefulSet's name */
    bool set_known;             /* it was read, as of its newest generation */
    int replicas;               /* of its spec */
    char revision[LIMIT_LABEL]; /* status.updateRevision */
    char stamp[LIMIT_LABEL];    /* annotation pgvigil/revision */
    bool witness_known;         /* the witness's Deployment was read, or is known to be absent */
    bool witness_exists;        /* false with external etcd */
    bool witness_complete;      /* rolled out and available, as of its newest generation */
    char witness_stamp[LIMIT_LABEL];
    struct voters_view voters;
    struct mono healthy_since; /* see roll_is_healthy; 0: it is not */
    struct mono barren_since;  /* see roll_is_barren; 0: it is not */
    struct mono broken_since;  /* see roll_has_broken; 0: it has none */
    struct mono staying_since; /* see roll_witness_stays; 0: it does not */
    /* The values' settings of this revision are in /config, for long enough that members have said what
     * waits for a restart. */
    bool settings_current;
    struct names due;           /* members where a parameter of the values waits for a restart */
    char restarted[LIMIT_NAME]; /* the member that was told last; "": none */
    struct mono restarted_at;
    struct names failed;     /* members whose PostgreSQL failed to start or runs on a fallback */
    struct names unchecked;  /* members whose alarms have not been read since the last action */
    struct mono stuck_since; /* see recovery_is_stuck; 0: it is not */
    struct wall settings_modified; /* of the settings ConfigMap; 0: unknown */
};

enum roll_move {
    ROLL_DONE, /* every pod is of the newest revision, and ready; the settings are in force */
    ROLL_WAIT,
    ROLL_DELETE,
    ROLL_SWITCHOVER, /* to `pod`, so that the primary can be deleted */
    ROLL_RESTART,    /* its PostgreSQL; the pod stays */
};

struct roll_decision {
    enum roll_move move;
    const struct pod *pod; /* DELETE, SWITCHOVER, RESTART */
    const char *reason;    /* static */
};

/* All data pods are there and ready (readiness says: a voter, too), and the witness is. Pods of an old
 * revision that are not ready and do not lead do not count, since deleting them may mend them; but of
 * the voters only one may be such a pod. */
bool roll_is_healthy(const struct roll_view *view);
/* A pod of an old revision of which nothing runs yet (no node, no image) is deleted whatever else is missing:
 * that takes no vote and no copy away, and may be what the rest waits for. So is a broken one for whose sake the
 * old witness stays. In both cases etcd must confirm that no needed vote is lost (core/quorum.h). */
struct roll_decision roll_decide(const struct roll_view *view);

/* A data pod of an old revision that is not terminating. */
bool roll_is_outdated(const struct roll_view *view, const struct pod *pod);

/* A pod of an old revision is not ready and does not lead. */
bool roll_has_broken(const struct roll_view *view);

/* A deleted witness still votes, as does one data pod, and the other is broken and reports no vote. The witness
 * waits for that one. */
bool roll_witness_stays(const struct roll_view *view);

/* No data pod is or ever was ready, has a role or leads: nothing has come of the installation, and no
 * primary lives on by failsafe, which has been ready and keeps its label. */
bool roll_is_barren(const struct roll_view *view);
/* Where that has been so for 30 s, the next pod of an old revision: whatever the mistake is that a new
 * revision mends, etcd may not be there to be asked. The lowest name first, since the first two vote.
 * NULL: none. */
const struct pod *roll_begin_anew(const struct roll_view *view);

/* Who takes over: a ready standby of the newest revision, in synchronous mode one that /sync names; where it `stays`,
 * not on a cordoned node. NULL: nobody. */
const struct pod *roll_successor(const struct roll_view *view, bool stays);
