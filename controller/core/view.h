#pragma once
/* The input of the controller's decisions: snapshots of the pods from the Kubernetes API and of the
 * cluster state from etcd. Plain data, without pointers to live objects. */
#include <stddef.h>
#include <stdint.h>

#include "base/instant.h"
#include "base/limits.h"
#include "cluster/member.h"
#include "cluster/sync_state.h"
#include "cluster/upgrade.h"
#include "controller/core/channel_binding.h"

enum {
    LIMIT_PODS = 32,       /* per release: data, witness, controller and terminating pods */
    LIMIT_KUBE_NAME = 254, /* bytes of an object name (RFC 1123), including the NUL */
    LIMIT_UID = 40,
    LIMIT_ADDRESS = 48,
    LIMIT_LABEL = 64, /* bytes of a label value, including the NUL */
    LIMIT_CLAIMS = 256,
    LIMIT_PENDING = 512,
    LIMIT_IMAGE = 512,
};

enum component { COMPONENT_OTHER, COMPONENT_DATA, COMPONENT_WITNESS, COMPONENT_CONTROLLER };

struct pod {
    char name[LIMIT_KUBE_NAME];
    char namespace[LIMIT_LABEL];
    char uid[LIMIT_UID];
    enum component component;
    char node[LIMIT_KUBE_NAME];            /* "": not scheduled */
    char address[LIMIT_ADDRESS];           /* status.podIP; "": none yet */
    char secondary_address[LIMIT_ADDRESS]; /* address of the other IP family, or "" */
    char label[LIMIT_LABEL];               /* the role label's value; "": none */
    char revision[LIMIT_LABEL];            /* controller-revision-hash */
    char claims[LIMIT_CLAIMS];             /* its own PersistentVolumeClaims, space-separated */
    char pending[LIMIT_PENDING]; /* the scheduler's message if it is unschedulable, else "" */
    bool mounts_certificate;     /* it has a volume for <release>-server */
    bool pooler;                 /* a kind of COMPONENT_OTHER */
    bool reads;                  /* it has the label that the Service for reads selects */
    bool demoted;                /* it has the label of a former primary (core/labels.h) */
    bool strays_ended;           /* since it got that label, it has ended its clients' sessions */
    bool gated;                  /* the controller has not lifted its scheduling gate yet */
    bool budget_exempt;          /* a label takes it out of the disruption budget */
    bool detached;  /* the controller has taken it out of the StatefulSet (core/scale_in.h) */
    bool replacing; /* a finalizer keeps it while its claims are replaced (core/replacement.h) */
    char source_uid[LIMIT_UID]; /* the primary's pod when that began */
    bool
        refitting; /* another finalizer keeps it while its new claims are corrected (core/refit.h) */
    char foreign_finalizer[LIMIT_KUBE_NAME]; /* one that is not ours, or "" */
    struct container_fault {                 /* of the first container that cannot run */
        char container[LIMIT_LABEL];         /* "": none */
        char reason[LIMIT_LABEL]; /* the kubelet's, such as ImagePullBackOff or OOMKilled */
        char detail[LIMIT_REASON];
        bool exited;
    } fault;
    struct pod_upgrade { /* of a pod with the value upgrade.from */
        int from, to;    /* the major versions that it has; 0 until it has reported them */
        char old_image[LIMIT_IMAGE], new_image[LIMIT_IMAGE];
    } upgrade;
    bool ready;
    bool was_ready;             /* it is ready, or has been */
    bool has_running_container; /* a container is running; until then the pod has no etcd vote */
    bool ended;                 /* phase Succeeded or Failed: it will never run again */
    bool deleting;              /* deletionTimestamp is set */
    /* its node is unreachable: Ready is false although ContainersReady is true */
    bool node_unreachable;
    bool cordoned;         /* its node is unschedulable; always false if nodes are not watched */
    char zone[LIMIT_NAME]; /* of its node; "" if unknown */
    int64_t deadline_ms;   /* wall time of deletionTimestamp; 0 if it is not terminating */
    int64_t grace_ms;      /* the grace period that ends then */
    int64_t overdue_ms;    /* time elapsed since deletionTimestamp; 0 if that has not passed */
    int64_t created_ms;    /* wall time of creationTimestamp; 0 if unknown */
    int64_t started_ms;    /* wall time at which its oldest running container started, or 0 */
    int64_t version;       /* resourceVersion as a number: newer is greater */
    bool patching;         /* a label patch is in flight or in backoff */
    bool maybe_primary;    /* an unanswered patch may still set the primary label */
};

struct pods {
    size_t n;
    struct pod pod[LIMIT_PODS];
};

struct cluster_view {
    bool known;                   /* etcd has a quorum and has responded within the last 2 s */
    char leader[LIMIT_NAME];      /* holder of the leader key, or "" */
    char last_leader[LIMIT_NAME]; /* from the holder record, which outlasts the leader key */
    struct sync_state sync;
    struct upgrade upgrade;
    struct names lagging; /* the standbys that publish MEMBER_LAGS */
    int64_t ttl_ms;
    int64_t short_lease_ms; /* the setting short_lease or its default; 0: it is off */
    int64_t sync_count;     /* synchronous_node_count */
    bool strict;            /* synchronous_mode_strict */
    bool paused;
    bool pause_unknown; /* `paused` is set because /config or its pause is invalid */
    bool configured;    /* /config exists: the bootstrap has completed */
    bool failsafe_off;  /* /config was read and does not enable failsafe_mode */
    struct hba_survey hba;
    bool requires_tls; /* require_client_tls, unless the parameter ssl is off */
    size_t n_members;
    struct member members[LIMIT_MEMBERS];
};

/* The status that the managed etcd members reported in the last few seconds. */
struct voters_view {
    bool known;          /* every member has responded or timed out */
    struct names voting; /* members that are not learners and see a raft leader */
};

/* Returns the member with that name, or NULL. */
const struct member *cluster_member(const struct cluster_view *cluster, const char *name);
/* Returns the pod with that name, or NULL. */
const struct pod *pods_named(const struct pods *pods, const char *name);
/* Returns n for a pod named "<set>-<n>", or -1 for any other name. */
int pod_ordinal(const char *set, const char *pod);
