#pragma once
/* Decides this member's role in each background task (docs/internals/architecture.md, "Background
 * upkeep"). */
#include "sidecar/core/view/view.h"

enum task_role {
    TASK_ROLE_NONE,   /* not running, or between two roles */
    TASK_ROLE_FOLLOW, /* does the task's work for a member that does not lead */
    TASK_ROLE_LEAD,   /* does the task's work for the whole cluster */
};

enum task_role archive_task_role(const struct view *view);
enum task_role password_task_role(const struct view *view);
enum task_role declared_objects_task_role(const struct view *view);
enum task_role pooler_user_task_role(const struct view *view);

/* May Raft leadership be moved off this primary's node now? */
bool raft_transfer_is_allowed(const struct view *view, enum lease_verdict last_renewal,
                              bool plan_runs);

/* The slot that retains the WAL which this member may have to archive for another primary. */
struct archive_slot_facts {
    lsn_t needed; /* the oldest such WAL; LSN_NONE: none */
    bool exists;
    lsn_t restart_lsn;
    bool in_recovery;
    lsn_t replayed;
};

enum archive_slot_action {
    ARCHIVE_SLOT_KEEP,
    ARCHIVE_SLOT_CREATE,
    ARCHIVE_SLOT_ADVANCE,
    ARCHIVE_SLOT_DROP,
};

enum archive_slot_action archive_slot_action(const struct archive_slot_facts *facts);
