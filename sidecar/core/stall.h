#pragma once
/* A PostgreSQL that runs but makes no progress: when that is reported, and when a leader is replaced for
 * it (design H1). Pure. The rule is rule_stalled. */
#include <stdbool.h>
#include <stdint.h>

#include "cluster/alarm.h"
#include "sidecar/core/view.h"

enum { STALL_SUSPECT_MS = 400 }; /* below SYNC_RETURN_MS */

enum stall_cause {
    STALL_NONE,
    STALL_WAL,      /* nothing is committed, or flushed by a standby */
    STALL_CONNECT,  /* the postmaster accepts no connection */
    STALL_DISK,     /* a volume completes no write */
    STALL_STREAM,   /* a WAL sender or receiver does not run */
    STALL_SHUTDOWN, /* a smart shutdown that pgvigil did not request refuses connections */
    STALL_KILLED,   /* processes outlive SIGKILL */
};

struct stall_verdict {
    enum stall_cause cause;
    struct mono since;
    bool
        blocks; /* the member cannot serve; otherwise a disk hangs, and clients do not wait for it yet */
};

/* The stall that has lasted long enough to be reported. Of several, the oldest that blocks. */
struct stall_verdict stall_find(const struct view *view);

/* There are first signs. Commits that wait then say nothing about the standbys. */
bool stall_is_suspected(const struct view *view);

/* This member leads and is stalled. Its member key reports it, so the standbys test themselves. */
bool stall_of_leader(const struct view *view);
/* This member is a standby that is asked to. */
bool stall_wants_verification(const struct view *view);
/* It has just passed that test, and has not been stalled itself lately. */
bool stall_is_verified(const struct view *view);

/* This member is stalled, and must leave a promotion to others. */
bool stall_bars_promotion(const struct view *view);

/* S1: killing this leader loses no acknowledged commit. */
bool stall_standbys_have_all(const struct view *view);
/* The standby that can replace this stalled leader without a request; NULL: the leader stays. */
const struct peer *stall_successor(const struct view *view);
/* How long a stall is endured before that. */
int64_t stall_patience_ms(const struct view *view, enum stall_cause cause);

const char *stall_text(enum stall_cause cause);
/* Sets the marks of the member key, and nofailover on a stalled standby. */
void stall_show(const struct view *view, struct member *member);
void stall_raise_alarm(struct alarms *alarms, const struct view *view);

/* The pause between two test connections, and between two test writes. */
int64_t stall_test_interval_ms(const struct policy *policy);
