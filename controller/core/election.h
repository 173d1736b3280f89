#pragma once
/* Leader election between the two controllers, using a coordination.k8s.io Lease. No I/O.
 *
 * The holder renews the Lease regularly, and the other controller reads it once per retry interval. It
 * takes over when the Lease has been unchanged for its duration, measured on the local clock,
 * because another node's clock is not trusted. The holder writes only until `deadline_ms` after it
 * sent its last successful renewal, which is before the other may take over. */
#include "controller/core/view.h"

struct election_times {
    int64_t duration_ms; /* a whole number of seconds, as the Lease requires */
    int64_t deadline_ms;
    int64_t retry_ms;
    int64_t renew_ms; /* after a renewal that has succeeded */
};
/* Derives the Lease's duration, renewal deadline and retry interval from the cluster's ttl. They
 * are 4, 3 and 1 s for a ttl of 10 s, and at least 2, 1.5 and 0.5 s. */
struct election_times election_times(int64_t ttl_ms);

struct election_view {
    struct mono now;
    const char *self;
    const char *holder; /* holderIdentity; "" if there is no holder, NULL if there is no Lease */
    int64_t duration_ms;
    struct mono changed;   /* when this version of the Lease was first seen */
    bool on_primary_node;  /* the primary runs on this node, so one node failure would take both */
    const char *successor; /* a ready controller on another node; NULL: none */
};

enum election_action {
    ELECTION_WAIT,
    ELECTION_ACQUIRE, /* acquire the Lease, creating it if necessary */
    ELECTION_RENEW,
    ELECTION_HAND_OVER, /* stop writing at once and make the successor the holder */
};
enum election_action election_action(const struct election_view *view);

/* Returns the first ready controller, by name, that is neither `self` nor on the primary's node, or
 * NULL. */
const struct pod *election_successor(const struct pods *pods, const char *self,
                                     const struct pod *primary);
