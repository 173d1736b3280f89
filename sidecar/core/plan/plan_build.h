#pragma once
/* Private to plan*.c. Each action has one function, listed in plan.c, that appends all of its steps
 * in the order in which they run. Nothing changes a plan afterwards. */
#include <assert.h>

#include "base/text.h"
#include "sidecar/core/plan/plan.h"

/* Deadlines of steps. QUICK_MS is for a request to etcd, the guard or a healthy local server. */
enum {
    QUICK_MS = 3000,
    LAUNCH_MS = 15000, /* a start first loads the preloaded libraries on trial */
    ROLES_MS = 30000,
    STOP_MS = 20000, /* a fast shutdown with its checkpoint; then all processes are killed */
    KILL_MS = 60000,
    RECEIVED_MS = 1000,
    UNSENT_WAL_MS = 500,     /* clients are waiting for the promotion */
    FRESH_POSITION_MS = 250, /* without it, that of the last probe counts */
    SYNC_REMOVAL_MS = 2000,
    /* Limit for reaching the leader. Exceeds the 5 s connection timeout, so that error is
     * reported. */
    REACH_MS = 8000,
    SYNC_MS = 3000,           /* commits wait while a synchronous standby is added */
    READ_ARCHIVE_MS = 120000, /* while it responds, and the cluster has no primary */
    PROBE_MS = 2000,
    CHECKPOINT_MS = 300000,
    MEASURE_MS = 300000,
    READ_WAL_MS = 60000,     /* reading takes about as long as the recovery that follows */
    PRE_PROMOTE_MS = 300000, /* no other member can take over meanwhile */
    BEFORE_STOP_MS = 10000,  /* limit for before_stop: half of the default handover time (G2) */
    UNBOUNDED = 0,           /* no deadline: base backup, rewind, restore or a user's command */
};

struct plan_builder {
    const struct view *view;
    const struct decision *decision;
    struct plan *result;
};

typedef void plan_fn(struct plan_builder *plan);

/* Defined in plan_rejoin.c. */
plan_fn plan_start_standby, plan_clone, plan_reclone, plan_read_wal, plan_rewind;
plan_fn add_fetch_histories;
/* Defined in plan_sync.c. */
plan_fn plan_sync_remove, plan_sync_add, plan_sync_wake, plan_sync_off, add_delete_sync_keys;
/* Defined in plan_upgrade.c. */
plan_fn plan_upgrade, plan_restore, plan_settle_upgrade;
/* Defined in plan_stop.c: a planned stop, and what precedes it. */
void add_planned_stop(struct plan_builder *plan, int64_t deadline_ms);
void add_leave_sync(struct plan_builder *plan, bool required);
void add_checkpoint_before_stop(struct plan_builder *plan, int64_t deadline_ms);
plan_fn add_before_stop_script, add_pause_poolers;

static inline struct step *add_step(struct plan_builder *plan, enum step_kind kind,
                                    int64_t deadline_ms)
{
    assert(plan->result->n < LIMIT_STEPS);
    struct step *step = &plan->result->steps[plan->result->n++];
    *step = (struct step){ .kind = kind, .deadline_ms = deadline_ms };
    return step;
}

static inline struct step *add_optional_step(struct plan_builder *plan, enum step_kind kind,
                                             int64_t deadline_ms)
{
    struct step *step = add_step(plan, kind, deadline_ms);
    step->optional = true;
    return step;
}

static inline struct step *add_step_for_member(struct plan_builder *plan, enum step_kind kind,
                                               int64_t deadline_ms, const char *name)
{
    struct step *step = add_step(plan, kind, deadline_ms);
    (void)text_copy(step->name, LIMIT_NAME, name);
    return step;
}

static inline struct step *add_step_for_peer(struct plan_builder *plan, enum step_kind kind,
                                             int64_t deadline_ms)
{
    return add_step_for_member(plan, kind, deadline_ms, plan->decision->peer);
}

static inline struct step *add_step_with_quorum(struct plan_builder *plan, enum step_kind kind,
                                                int64_t deadline_ms, const struct names *names,
                                                int any)
{
    struct step *step = add_step(plan, kind, deadline_ms);
    step->names = *names;
    step->any = any;
    return step;
}

static inline struct step *add_step_with_standbys(struct plan_builder *plan, enum step_kind kind,
                                                  int64_t deadline_ms, const struct names *names)
{
    return add_step_with_quorum(plan, kind, deadline_ms, names, 0);
}

static inline struct step *add_set_sync_names(struct plan_builder *plan, enum sync_names_kind kind,
                                              const struct names *names)
{
    struct step *step = add_step(plan, STEP_SET_SYNC_NAMES, QUICK_MS);
    step->sync_names = kind;
    if (kind == SYNC_NAMES_LIST)
        step->names = *names;
    return step;
}

static inline void add_stop_and_kill(struct plan_builder *plan, int64_t deadline_ms)
{
    add_optional_step(plan, STEP_STOP_FAST, deadline_ms);
    add_step(plan, STEP_KILL_TREE, KILL_MS);
}
