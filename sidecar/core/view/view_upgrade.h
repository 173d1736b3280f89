#pragma once
/* Part of the view (core/view/view.h): this member's share in a major upgrade. */
#include "base/fields.h"
#include "base/instant.h"
#include "cluster/upgrade.h"

/* The state of <data_dir>.upgrade. Each text is the name of a marker file there. */
#define UPGRADE_STAGES(X)                                                                          \
    X(NONE, "none")                                                                                \
    X(PREPARED, "prepared")     /* the data directory is untouched */                              \
    X(LINKING, "linking")       /* pg_upgrade has begun */                                         \
    X(INSTALLING, "installing") /* the new directory is taking the old one's place */              \
    X(KEEPING, "keeping")       /* a standby's old data is being moved here */                     \
    X(KEPT, "kept")                                                                                \
    X(RETURNING, "returning") /* it is being moved back */                                         \
    X(SPENT, "spent")         /* nothing here is needed */

#define UPGRADE_STAGE_ENUM(name, text) STAGE_##name,
enum upgrade_stage { UPGRADE_STAGES(UPGRADE_STAGE_ENUM) };
#undef UPGRADE_STAGE_ENUM

/* Nothing but the upgrade may use the data directory in such a stage (U1). */
static inline bool upgrade_stage_is_unsettled(enum upgrade_stage stage)
{
    return stage == STAGE_LINKING || stage == STAGE_INSTALLING || stage == STAGE_KEEPING ||
           stage == STAGE_RETURNING;
}

#define UPGRADE_FILES_FIELDS(FIELD, TEXT, LIST)                                                    \
    FIELD(enum upgrade_stage, stage)                                                               \
    FIELD(uint64_t, system_id) /* of the new data, or of the kept data; 0: not known */            \
    FIELD(int64_t, restore) /* the ID of the restore that they are for; 0: none; -1: unreadable */ \
    FIELD(uint32_t, timeline)    /* of the restored data; 0: it is not complete */                 \
    FIELD(uint32_t, left)        /* the timeline that it abandons */                               \
    TEXT(stop, RESTORE_STOP_MAX) /* where its recovery stopped */                                  \
    FIELD(bool, has_abandoned)   /* <data_dir>.abandoned exists */                                 \
    FIELD(int64_t, abandoned_by) /* the restore that once replaced the data directory; 0: none */
struct upgrade_files {
    STRUCT_MEMBERS(UPGRADE_FILES_FIELDS)
};

enum { RESTORE_ANSWER_MAX = 512 };

#define UPGRADE_VIEW_FIELDS(FIELD, TEXT, LIST)                                                       \
    FIELD(struct upgrade_files, files)                                                               \
    FIELD(int, major)      /* of the running server */                                               \
    FIELD(int64_t, survey) /* with `finding`, as in struct upgrade_report */                         \
    FIELD(enum upgrade_finding, finding)                                                             \
    TEXT(detail, UPGRADE_DETAIL_MAX)                                                                 \
    /* from pgvigil-restore: a surveyed restore's plan in JSON or its obstacle, then its progress */ \
    TEXT(answer, RESTORE_ANSWER_MAX)                                                                 \
    FIELD(enum upgrade_finding, restore_obstacle) /* in the directories, checked regularly */        \
    FIELD(bool, own_slots)                                                                           \
    FIELD(bool, subscribes) /* a subscription has a running worker */                                \
    FIELD(unsigned, logical_slots)                                                                   \
    FIELD(unsigned, idle_slots) /* those of them without a consumer */                               \
    FIELD(bool, has_statistics) /* the new primary has at least rough ones */                        \
    FIELD(bool, analyzed)       /* ANALYZE has run in every database */                              \
    FIELD(bool, analyze_failed)                                                                      \
    FIELD(bool, has_warnings) /* known once `analyzed` is set */
struct upgrade_view {
    STRUCT_MEMBERS(UPGRADE_VIEW_FIELDS)
};

#define UPGRADE_MEMORY_FIELDS(FIELD, TEXT, LIST)                                                   \
    FIELD(int64_t, request) /* the revision of the request that the next three belong to */        \
    FIELD(struct mono, since)                                                                      \
    FIELD(bool, prepared)                                                                          \
    TEXT(failure, LIMIT_REASON)                                                                    \
    FIELD(uint32_t, timeline) /* the data's, from before a restore made it unreadable */           \
    FIELD(bool, abandoned)    /* its data was from before a restore, and no clone has run since */ \
    FIELD(bool, running)      /* the plan with pg_upgrade or the restore is */                     \
    /* until then, the stopped leader starts again and does not hand over */                       \
    FIELD(struct mono, restart_until)                                                              \
    FIELD(struct mono, revert_until) /* an administrator's request to revert expires then */
struct upgrade_memory {
    STRUCT_MEMBERS(UPGRADE_MEMORY_FIELDS)
};
