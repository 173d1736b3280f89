#pragma once
/* The common part of the tasks that run beside the plans, so that they never delay a failover. A
 * task embeds this struct, takes its duty from a pure function (core/upkeep.h), and starts a round
 * whenever one is due. A round observes, decides and acts, and can be abandoned at any point. */
#include "sidecar/core/upkeep.h"
#include "sidecar/postgres/server.h"

struct upkeep {
    const struct pg_server *server;
    enum upkeep_duty duty;
    struct mono due;         /* earliest time of the next round; MONO_NEVER: none is needed */
    struct session *session; /* for the round's queries; may be NULL */
    struct source *work;     /* the round's job in the thread pool; NULL: none */
};

/* Returns true if the duty has changed. */
bool upkeep_assign(struct upkeep *upkeep, enum upkeep_duty duty);
/* True if no query or job is running, and the time has come. */
bool upkeep_is_due(const struct upkeep *upkeep, struct mono now);
void upkeep_due_in(struct upkeep *upkeep, int64_t ms);
/* Abandons the query and the job, and closes the connection. */
void upkeep_cancel(struct upkeep *upkeep);
void upkeep_done(struct upkeep *upkeep);
