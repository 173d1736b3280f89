#pragma once
/* Detects changes that deserve a Kubernetes Event, by comparing the current state with the previous
 * one. Event reasons are stable, so scripts can match them. Events that the sidecars write to
 * pgvigil/events/ are not repeated here. No I/O. */
#include "controller/core/view.h"

enum {
    CHANGES_MAX = 16,
    CHANGE_TEXT = 1000,
    CHANGES_PLANNED_MS = 120000, /* a planned step that ends within this time is no warning */
};

struct change {
    const char *reason; /* Event reason such as "StandbyLost"; a static string */
    bool warning;
    char pod[LIMIT_KUBE_NAME]; /* the pod that the Event is about; "" for the release */
    char text[CHANGE_TEXT];
};

struct change_list {
    size_t n;
    struct change change[CHANGES_MAX];
};

struct watched_pod {
    char name[LIMIT_KUBE_NAME];
    bool streamed;                   /* the pod has been seen streaming, or as the leader */
    struct mono not_streaming_since; /* when it stopped streaming; 0 if it streams or never has */
    bool standby_lost_reported;
    bool leaving;                  /* it is being deleted or restarted */
    struct mono planned_until;     /* it may be absent until then, for that or for a switchover */
    struct mono unreachable_since; /* when its node became unreachable; 0 if it is reachable */
    bool node_lost_reported;
    bool seen; /* the pod is in the current pod list */
};

struct changes_view {
    struct mono now;
    const struct cluster_view *cluster;
    const struct pods *pods;
};

/* State kept between comparisons. Start with a zeroed struct, which has no history. */
struct changes {
    char witness[LIMIT_UID];
    bool one_copy_excused; /* the primary has had no synchronous standby since a planned step */
    bool compared;         /* the next two are known */
    enum upgrade_phase upgrade_phase;
    int64_t upgrade_requested_ms;
    size_t n;
    struct watched_pod pods[LIMIT_PODS];
};

/* Returns the new StandbyLost, StandbyBack, OneCopy, WitnessReplaced, NodeLost and Upgrade* events.
 * Returns none while the cluster state is unknown. */
struct change_list changes_detect(struct changes *changes, const struct changes_view *view);

/* Call for each event of a sidecar, in their order. Returns true if it is a warning. A "one-copy"
 * during a planned step is not; changes_detect() repeats it as one if it outlasts that step. */
bool changes_note_sidecar_event(struct changes *changes, const char *kind, struct mono now);
