#pragma once
/* The common part of background maintenance tasks, which run outside the plans so that they never
 * delay a failover. A task embeds this struct, gets its role (what this member must do for it)
 * from core/upkeep/upkeep.h, and runs in rounds that can be abandoned at any point. */
#include "sidecar/core/upkeep/upkeep.h"
#include "sidecar/postgres/server.h"

struct upkeep {
    const struct pg_server *server;
    enum task_role role;
    struct mono due;         /* earliest time of the next round; MONO_NEVER: none is needed */
    struct session *session; /* for the round's queries; may be NULL */
    struct source *work;     /* the round's job in the thread pool; NULL: none */
};

/* Sets what the task must do in this member's current role. Returns true if that has changed. */
bool upkeep_set_role(struct upkeep *upkeep, enum task_role role);
/* True if the task's next round is due, and no query or job of the last one is running. */
bool upkeep_is_due(const struct upkeep *upkeep, struct mono now);
void upkeep_schedule_in(struct upkeep *upkeep, int64_t ms);
/* Abandons the query and the job, and closes the connection. */
void upkeep_cancel(struct upkeep *upkeep);
void upkeep_done(struct upkeep *upkeep);
