#pragma once
/* Decides when a PostgreSQL that runs but makes no progress is reported, and when such a leader is
 * replaced (H1). The functions are pure. The rule is rule_stalled. */
#include <stdint.h>

#include "cluster/alarm.h"
#include "sidecar/core/view/view.h"

/* shorter than the wait before a standby is removed (SYNC_RETURN_MS) */
enum { STALL_SUSPECT_MS = 400 };
/* A probe that is unanswered for this long suggests a stall. */
enum { STALL_SILENT_MS = 1500 };

enum stall_cause {
    STALL_NONE,
    STALL_WAL,      /* no WAL is flushed although a commit or the WAL receiver waits */
    STALL_CONNECT,  /* the postmaster accepts no connection */
    STALL_DISK,     /* a volume completes no write */
    STALL_STREAM,   /* a WAL sender or receiver does not run */
    STALL_SHUTDOWN, /* a smart shutdown that pgvigil did not request refuses connections */
    STALL_KILLED,   /* processes outlive SIGKILL */
    STALL_LOGIN,    /* open sessions may work, but no new one starts */
};

struct stall_verdict {
    enum stall_cause cause;
    struct mono since;
    /* The member cannot serve clients. False if a disk hangs but no client waits for it yet. */
    bool blocks;
};

/*
 * Returns the stall that has lasted long enough to be reported. Of several, the oldest blocking one
 * is chosen.
 */
struct stall_verdict stall_find(const struct view *view);

/* Should health checks fail? */
bool stall_stops_clients(const struct view *view);
/* Notes the stall that another leader reports. */
void stall_update_memory(struct view *view);

/* Are there early signs of a local stall? Waiting commits are then not blamed on the standbys. */
bool stall_is_suspected(const struct view *view);

/* This member leads and is stalled. Its member key reports it, so the standbys test whether they
 * can take over. */
bool stall_leader_is_stalled(const struct view *view);
/* Is the leader stalled, so that this standby must test that it can connect and write to disk? */
bool stall_self_test_is_requested(const struct view *view);
/* This standby has just passed the self-test, and has not been stalled itself recently. */
bool stall_standby_passed_self_test(const struct view *view);

/* This member is stalled, and must leave a promotion to others. */
bool stall_blocks_promotion(const struct view *view);

/* Killing this leader loses no acknowledged commit (S1). */
bool stall_standbys_have_all_commits(const struct view *view);
/* The standby that can replace this stalled leader without a request; NULL: the leader stays. */
const struct peer *stall_find_successor(const struct view *view);
/* How long a stall must last before the leader is replaced. */
int64_t stall_replace_after_ms(const struct view *view, enum stall_cause cause);

const char *stall_cause_text(enum stall_cause cause);
/* Sets the stalled and verified flags in the member key, and nofailover on a stalled standby. */
void stall_fill_member(const struct view *view, struct member *member);
void stall_raise_alarm(struct alarms *alarms, const struct view *view);

/* The interval between two test connections, and between two test writes. */
int64_t stall_test_interval_ms(const struct policy *policy);
