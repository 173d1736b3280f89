#pragma once
/*
 * Part of the view (core/view/view.h): the WAL that a standby leader may still lack before its promotion
 * (core/remote/promotion.h). The zero values mean "not observed".
 */
#include <stdint.h>

#include "base/fields.h"
#include "base/instant.h"
#include "cluster/lsn.h"
#include "cluster/sync_state.h"

/* If the remote has several hosts, the highest value among them is used. */
enum remote_answer {
    REMOTE_UNASKED,
    REMOTE_UNREACHABLE, /* unreachable, or it shares no history with this cluster */
    REMOTE_IS_STANDBY,
    REMOTE_REFUSES, /* it is running, but its position is unknown */
    REMOTE_IS_PRIMARY,
};

enum archive_verdict {
    ARCHIVE_UNCHECKED,
    ARCHIVE_HAS_MORE,
    ARCHIVE_HAS_GAP,
    ARCHIVE_FAILS,
    ARCHIVE_UNPROVEN, /* the archive delivers no file at all */
    ARCHIVE_ENDS,
};

#define DRAIN_VIEW_FIELDS(FIELD, TEXT, LIST)                                                       \
    FIELD(enum remote_answer, remote)                                                              \
    FIELD(lsn_t, remote_end)         /* the remote's position when it first answered */            \
    FIELD(uint32_t, remote_timeline) /* of that position */                                        \
    FIELD(bool, foreign)             /* as in struct remote_view */                                \
    FIELD(enum archive_verdict, archive)                                                           \
    FIELD(bool, outdated)   /* the archive may have grown since that verdict; another is coming */ \
    FIELD(int64_t, idle_ms) /* time since this member's position last changed */                   \
    FIELD(int64_t, stalled_ms) /* time since the position changed or a check made progress */
struct drain_view {
    STRUCT_MEMBERS(DRAIN_VIEW_FIELDS)
};

#define PROMOTION_MEMORY_FIELDS(FIELD, TEXT, LIST)                                                 \
    /* create_revision of the leader key under which the wait for WAL ended; 0: none */            \
    FIELD(int64_t, cleared_for)                                                                    \
    FIELD(struct mono, waits_since) /* a promotion waits, and all members have reported */         \
    FIELD(bool, complete)           /* the wait ended with proof that no archive has more WAL */   \
    FIELD(uint32_t, given_up)       /* the aim of recovery that a restart is to reset; 0: none */  \
    /* The latest timeline that this standby leader lacks, and the members seen on another. */     \
    FIELD(uint32_t, later_timeline)                                                                \
    FIELD(struct names, later_members)
struct promotion_memory {
    STRUCT_MEMBERS(PROMOTION_MEMORY_FIELDS)
};
