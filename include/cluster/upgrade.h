#pragma once
/* The record of the last major upgrade, pgvigil/upgrade (U1 to U6 in docs/internals/design.md). */
#include <stdbool.h>
#include <stdint.h>

#include "base/limits.h"
#include "cluster/operation.h"
#include "cluster/sync_state.h"

#define UPGRADE_PHASES(X)                                                                          \
    X(NONE, "")                                                                                    \
    X(PREPARING, "preparing") /* the old version serves */                                         \
    X(RUNNING, "upgrading")   /* the primary stops for pg_upgrade */                               \
    X(COMMITTED, "committed") /* the new version serves, and the standbys are cloned */            \
    X(DONE, "done")                                                                                \
    X(FAILED, "failed")     /* before the commit, so the old version serves again */               \
    X(REVERTED, "reverted") /* after the commit, by an administrator */

#define UPGRADE_PHASE_ENUM(name, text) UPGRADE_##name,
enum upgrade_phase { UPGRADE_PHASES(UPGRADE_PHASE_ENUM) };
#undef UPGRADE_PHASE_ENUM

enum {
    UPGRADE_KEEPS_SLOTS_FROM = 17
}; /* from an older version, pg_upgrade ignores logical slots */
enum { UPGRADE_CONSUMERS_MS = 5000 }; /* how long the stop waits for WAL consumers */

struct upgrade {
    enum upgrade_phase phase;
    char id[LIMIT_NAME];
    char reason[LIMIT_REASON]; /* what is happening, or why it failed */
    int from, to;              /* major versions */
    int64_t requested_ms;      /* since 1970 */
    int64_t max_pause_ms;
    bool accepts_slots, accepts_space;
    char leader[LIMIT_NAME];
    uint64_t old_system_id;
    uint64_t new_system_id; /* 0 before the commit */
    struct sync_state sync; /* /sync just before the commit */
    int64_t mod_revision;
};

/* What a member reports about itself before an upgrade, as pgvigil_upgrade in its key. */
#define UPGRADE_FINDINGS(X)                                                                        \
    X(UNKNOWN, "")                                                                                 \
    X(NOTHING, "ready")                                                                            \
    X(NO_PROGRAMS, "programs")                                                                     \
    X(NO_FILE, "file")                                                                             \
    X(UNCHECKED, "unchecked")                                                                      \
    X(BAD_CONFIG, "config")                                                                        \
    X(UNREADABLE, "unreadable")                                                                    \
    X(BIN_DIR, "bin_dir")                                                                          \
    X(LAYOUT, "layout")                                                                            \
    X(TABLESPACES, "tablespaces")                                                                  \
    X(SHARED_ARCHIVE, "archive")                                                                   \
    X(IGNORED_WAL, "ignored")                                                                      \
    X(UNARCHIVED, "unarchived")                                                                    \
    X(LEFTOVERS, "leftovers")                                                                      \
    X(NO_SPACE, "space")

#define UPGRADE_FINDING_ENUM(name, text) UPGRADE_FOUND_##name,
enum upgrade_finding { UPGRADE_FINDINGS(UPGRADE_FINDING_ENUM) };
#undef UPGRADE_FINDING_ENUM

enum { UPGRADE_DETAIL_MAX = 128 };

struct upgrade_report {
    int64_t survey; /* the revision of pgvigil/upgrade-survey that `finding` answers; 0: none */
    enum upgrade_finding finding;
    bool superseded;                 /* its data is of the version that the cluster has left */
    bool unfinished;                 /* it has directories of an upgrade */
    bool own_slots;                  /* this standby has slots that its clone would lack */
    char detail[UPGRADE_DETAIL_MAX]; /* of the finding */
};

const char *upgrade_phase_name(enum upgrade_phase phase);
struct operation upgrade_as_operation(const struct upgrade *upgrade);

/* The commit is still to come. */
static inline bool upgrade_is_pending(const struct upgrade *upgrade)
{
    return upgrade->phase == UPGRADE_PREPARING || upgrade->phase == UPGRADE_RUNNING;
}

/* The cluster has the new version. */
static inline bool upgrade_is_committed(const struct upgrade *upgrade)
{
    return upgrade->phase == UPGRADE_COMMITTED || upgrade->phase == UPGRADE_DONE;
}

static inline bool upgrade_is_active(const struct upgrade *upgrade)
{
    return upgrade_is_pending(upgrade) || upgrade->phase == UPGRADE_COMMITTED;
}

/* The system identifier that the cluster had before its present one; 0: none is recorded. */
static inline uint64_t upgrade_predecessor(const struct upgrade *upgrade)
{
    if (upgrade->phase == UPGRADE_REVERTED)
        return upgrade->new_system_id;
    return upgrade_is_committed(upgrade) ? upgrade->old_system_id : 0;
}
