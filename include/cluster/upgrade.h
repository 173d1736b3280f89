#pragma once
/* The record of the last major upgrade, pgvigil/upgrade (U1 to U6 in docs/internals/design.md). A
 * restore in place takes the same steps with the same record, so the two exclude each other (T1 to T3). */
#include <stdint.h>

#include "base/fields.h"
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
#define RESTORE_REQUEST_FIELDS(FIELD, TEXT, LIST)                                                  \
    /* "latest", "time", "lsn", "name", "backup" or "undo"; "": this is no restore */              \
    TEXT(kind, RESTORE_KIND_MAX, "kind", ALWAYS)                                                   \
    TEXT(target, LIMIT_NAME, "target", ALWAYS)                                                     \
    TEXT(backup, LIMIT_NAME, "backup", ALWAYS)                                                     \
    FIELD(uint32_t, timeline, "timeline", ALWAYS)                                                  \
    FIELD(bool, exclusive, "exclusive", ALWAYS)                                                    \
    FIELD(bool, accepts_unarchived, "accepts_unarchived", ALWAYS)                                  \
    FIELD(bool, accepts_predecessor, "accepts_predecessor", ALWAYS)                                \
    /* the cluster had no leader, so the member works without the key */                           \
    FIELD(bool, leaderless, "leaderless", ALWAYS)                                                  \
    FIELD(bool, canceled, "canceled", ALWAYS)                                                      \
    FIELD(uint64_t, system_id, "system_id", ALWAYS | QUOTED) /* of the repository */               \
    FIELD(bool, accepts_growth, "accepts_growth", ALWAYS)                                          \
    /* of an undo: the directory in <data_dir>.abandoned */                                        \
    FIELD(int64_t, source, "source", ALWAYS)                                                       \
    FIELD(uint32_t, new_timeline, "new_timeline", ALWAYS) /* of an undo */
struct restore_request {
    STRUCT_MEMBERS(RESTORE_REQUEST_FIELDS)
};

/* The last restore that was committed. Every later record inherits it (T2). */
#define LAST_RESTORE_FIELDS(FIELD, TEXT, LIST)                                                     \
    FIELD(int64_t, id, "id", ALWAYS) /* its requested_ms; 0: there was none */                     \
    FIELD(uint64_t, system_id, "system_id", ALWAYS | QUOTED)                                       \
    FIELD(uint32_t, timeline, "timeline", ALWAYS) /* the one that it began */                      \
    /* the cluster's timeline before the first restore that can be undone; 0: none can be */       \
    FIELD(uint32_t, original, "original", ALWAYS)                                                  \
    /* data from before this timeline may have commits that the archive lacks */                   \
    FIELD(uint32_t, unarchived, "unarchived", ALWAYS)                                              \
    /* the last ID whose abandoned data an administrator has released */                           \
    FIELD(int64_t, finished, "finished", ALWAYS)                                                   \
    /* the ID of that first restore, and of its directory; 0: not recorded */                      \
    FIELD(int64_t, kept, "kept", ALWAYS)                                                           \
    TEXT(keeper, LIMIT_NAME, "keeper", ALWAYS)   /* the member that has this directory */          \
    TEXT(stop, RESTORE_STOP_MAX, "stop", ALWAYS) /* where recovery stopped, in words */            \
    FIELD(uint32_t, undone, "undone", ALWAYS)    /* if it was an undo: the former `original` */
struct last_restore {
    STRUCT_MEMBERS(LAST_RESTORE_FIELDS)
};

#define UPGRADE_FIELDS(FIELD, TEXT, LIST)                                                          \
    FIELD(enum upgrade_phase, phase, "phase", CUSTOM)                                              \
    FIELD(int, from, "from", ALWAYS) /* major versions */                                          \
    FIELD(int, to, "to", ALWAYS)                                                                   \
    FIELD(int64_t, requested_ms, "requested_ms", ALWAYS) /* since 1970 */                          \
    FIELD(int64_t, max_pause_ms, "max_pause_ms", ALWAYS)                                           \
    FIELD(bool, accepts_slots, "accepts_slots", ALWAYS)                                            \
    FIELD(bool, accepts_space, "accepts_space", ALWAYS)                                            \
    FIELD(uint64_t, old_system_id, "old_system_id", ALWAYS | QUOTED)                               \
    FIELD(uint64_t, new_system_id, "new_system_id", ALWAYS | QUOTED) /* 0 before the commit */     \
    TEXT(id, LIMIT_NAME, "id")                                                                     \
    TEXT(leader, LIMIT_NAME, "leader")                                                             \
    TEXT(reason, LIMIT_REASON, "reason")           /* what is happening, or why it failed */       \
    FIELD(struct sync_state, sync, "sync", CUSTOM) /* /sync just before the commit */              \
    /* in the record of a restore: the ID of the last upgrade */                                   \
    TEXT(last_upgrade, LIMIT_NAME, "last_upgrade")                                                 \
    FIELD(struct restore_request, restore, "restore", CUSTOM)                                      \
    FIELD(uint64_t, predecessor, "predecessor", QUOTED) /* inherited; see upgrade_predecessor */   \
    FIELD(struct last_restore, restored, "restored", CUSTOM)                                       \
    FIELD(int64_t, mod_revision)
struct upgrade {
    STRUCT_MEMBERS(UPGRADE_FIELDS)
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

#define UPGRADE_REPORT_FIELDS(FIELD, TEXT, LIST)                                                   \
    /* the revision of pgvigil/upgrade-survey that `finding` answers; 0: none */                   \
    FIELD(int64_t, survey, "survey", ALWAYS)                                                       \
    FIELD(enum upgrade_finding, finding, "finding", CUSTOM)                                        \
    /* its data is of the version that the cluster has left */                                     \
    FIELD(bool, superseded, "superseded", ALWAYS)                                                  \
    FIELD(bool, unfinished, "unfinished", ALWAYS) /* it has directories of an upgrade */           \
    /* this standby has slots that its clone would lack */                                         \
    FIELD(bool, own_slots, "own_slots", ALWAYS)                                                    \
    TEXT(detail, UPGRADE_DETAIL_MAX, "detail", ALWAYS) /* of the finding */                        \
    FIELD(bool, moved_back, "moved_back") /* its data directory is one that a restore keeps */     \
    FIELD(int, newest_major, "newest_major", ALWAYS) /* that its pgvigil can upgrade to */
struct upgrade_report {
    STRUCT_MEMBERS(UPGRADE_REPORT_FIELDS)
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
