#pragma once
/* The record of the last major upgrade, pgvigil/upgrade (U1 to U6 in docs/internals/design.md). A
 * restore in place takes the same steps with the same record, so the two exclude each other (T1 to T3). */
#include <stdint.h>

#include "base/limits.h"
#include "base/text.h"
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

enum { RESTORE_KIND_MAX = 8, RESTORE_STOP_MAX = 224 };

/* What an administrator has asked to restore. pgvigil-restore validates the target. */
struct restore_request {
    /* "latest", "time", "lsn", "name", "backup" or "undo"; "": this is no restore */
    char kind[RESTORE_KIND_MAX];
    char target[LIMIT_NAME], backup[LIMIT_NAME];
    uint32_t timeline;
    bool exclusive;
    bool accepts_unarchived, accepts_predecessor, accepts_growth;
    bool leaderless; /* the cluster had no leader, so the member works without the key */
    bool canceled;
    uint64_t system_id;    /* of the repository */
    int64_t source;        /* of an undo: the directory in <data_dir>.abandoned */
    uint32_t new_timeline; /* of an undo */
};

/* The last restore that was committed. Every later record inherits it (T2). */
struct last_restore {
    int64_t id; /* its requested_ms; 0: there was none */
    uint64_t system_id;
    uint32_t timeline; /* the one that it began */
    /* The cluster's timeline before the first restore that can be undone; 0: none can be. */
    uint32_t original;
    uint32_t
        unarchived;   /* data from before this timeline may have commits that the archive lacks */
    int64_t finished; /* the last ID whose abandoned data an administrator has released */
    int64_t kept;     /* the ID of that first restore, and of its directory; 0: not recorded */
    char keeper[LIMIT_NAME];     /* the member that has this directory */
    char stop[RESTORE_STOP_MAX]; /* where recovery stopped, in words */
    uint32_t undone;             /* if it was an undo: the former `original` */
};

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
    struct restore_request restore;
    struct last_restore restored;
    char last_upgrade[LIMIT_NAME]; /* in the record of a restore: the ID of the last upgrade */
    uint64_t predecessor;          /* likewise inherited; see upgrade_predecessor */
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
    X(NO_RESTORE, "restore")                                                                       \
    X(NO_SPACE, "space")                                                                           \
    X(OLD_PGBACKREST, "pgbackrest")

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
    bool moved_back;                 /* its data directory is one that a restore keeps */
    char detail[UPGRADE_DETAIL_MAX]; /* of the finding */
    int newest_major;                /* that its pgvigil can upgrade to */
};

const char *upgrade_phase_name(enum upgrade_phase phase);
struct operation upgrade_as_operation(const struct upgrade *upgrade);

/* Copies to a new request what must outlast the record that it replaces. */
void upgrade_inherit(struct upgrade *request, const struct upgrade *last);

static inline bool upgrade_is_restore(const struct upgrade *upgrade)
{
    return upgrade->restore.kind[0] != '\0';
}

static inline bool restore_is_undo(const struct restore_request *request)
{
    return text_equal(request->kind, "undo");
}

static inline const char *upgrade_noun(const struct upgrade *upgrade)
{
    return upgrade_is_restore(upgrade) ? "restore" : "upgrade";
}

static inline const char *upgrade_last_id(const struct upgrade *upgrade)
{
    return upgrade_is_restore(upgrade) ? upgrade->last_upgrade : upgrade->id;
}

/* The backups and the old data directory are kept for an undo. */
static inline bool restore_is_unfinished(const struct upgrade *upgrade)
{
    return upgrade->restored.id != upgrade->restored.finished;
}

/* This system's earlier timelines are abandoned (T2). 0: it was never restored in place. */
static inline uint32_t restore_first_timeline(const struct upgrade *upgrade, uint64_t system_id)
{
    return upgrade->restored.system_id == system_id ? upgrade->restored.timeline : 0;
}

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

/* The major version that the record proves the cluster to have; 0: none. */
static inline int upgrade_known_major(const struct upgrade *upgrade)
{
    return upgrade_is_committed(upgrade) || upgrade_is_restore(upgrade) ? upgrade->to : 0;
}

/* The system identifier that the cluster had before its present one; 0: none is recorded. */
static inline uint64_t upgrade_predecessor(const struct upgrade *upgrade)
{
    if (upgrade->phase == UPGRADE_REVERTED)
        return upgrade->new_system_id;
    bool changed =
        upgrade_is_committed(upgrade) && upgrade->old_system_id != upgrade->new_system_id;
    return changed ? upgrade->old_system_id : upgrade->predecessor;
}
