#pragma once
/* In the view (core/view.h): what a standby leader that is to be promoted knows about WAL that it lacks
 * (core/promotion.h). The zero values mean "not observed". */
#include <stdbool.h>
#include <stdint.h>

#include "cluster/lsn.h"

/* Of several hosts, the last of these that applies to any. */
enum remote_answer {
    REMOTE_UNASKED,
    REMOTE_UNREACHABLE, /* or has nothing of this cluster's history */
    REMOTE_IS_STANDBY,
    REMOTE_REFUSES, /* it runs, and its position is not known */
    REMOTE_IS_PRIMARY,
};

enum archive_verdict {
    ARCHIVE_UNCHECKED,
    ARCHIVE_HAS_MORE,
    ARCHIVE_HAS_GAP,
    ARCHIVE_FAILS,
    ARCHIVE_UNPROVEN, /* it delivers no file at all */
    ARCHIVE_ENDS,
};

struct drain_view {
    enum remote_answer remote;
    lsn_t remote_end; /* the remote's position when it first answered */
    enum archive_verdict archive;
    int64_t idle_ms;    /* since this member's position last changed */
    int64_t stalled_ms; /* since then, or since a check last got further */
};

struct promotion_memory {
    int64_t cleared_for; /* create_revision of the leader key under which the wait ended; 0: none */
    bool complete;       /* it ended with proof that no archive has more WAL */
    bool outside_sync;   /* at the last leader race, /sync did not vouch for this member's WAL */
};
