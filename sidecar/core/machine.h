#pragma once
/* The state machine of a data member: events in, effects out, no I/O and no clock. The sidecar and the
 * simulation both run it. A cycle is:
 *
 *   observe   the caller fills the view
 *   decide    MACHINE_OBSERVED
 *   publish   the caller writes the member key (machine_show)
 *   plan      MACHINE_PLAN
 *   act       MACHINE_ACT
 *
 * The other events may come at any time between these. Callers read the machine but never write it.
 * The same holds for the parts of the view that last from cycle to cycle: memory, orders and
 * accept_restored. */
#include <stdbool.h>
#include <stdint.h>

#include "sidecar/core/decide.h"
#include "sidecar/core/effects.h"
#include "sidecar/core/failsafe.h"
#include "sidecar/core/guard_watch.h"
#include "sidecar/core/record.h"
#include "sidecar/core/run.h"

enum {
    CYCLE_PACE_MS = 20,     /* the cycle at most so often, unless something ended */
    CYCLE_HANDOVER_MS = 15, /* … while writes wait for a standby's word */
    CYCLE_BUSY_MS = 100,    /* at least so often while something is going on */
    CYCLE_CALM_MS = 1000,   /* so often always, … */
    CYCLE_SLACK_MS = 350,   /* … or so much later, when something else wakes us */
};

struct retry {          /* when a failed plan may be tried again */
    enum action action; /* ACT_WAIT: the last plan did not fail */
    int64_t pause_ms;
    struct mono at;
};

struct machine {
    struct view *view; /* borrowed */
    struct decision decision;
    struct run run;
    struct retry retry;
    struct record record;
    struct guard_watch guard;
    int64_t leader_seen;     /* create_revision of the leader key in the last cycle */
    struct mono observed_at; /* 0: never */
    int64_t wall_offset_ms;
};

enum machine_event_kind {
    MACHINE_OBSERVED,  /* the view is new: learn from it and decide */
    MACHINE_PLAN,      /* interrupt an outranked plan; with none running, make the next one */
    MACHINE_ACT,       /* begin that plan, or advance the running one */
    MACHINE_WITNESSED, /* the whole cycle of a witness, which has nothing to decide */
    MACHINE_OPERATION_ENDED,
    MACHINE_NO_OPERATION, /* the step that was to start is only a condition */
    MACHINE_RESTART,      /* requests of an administrator */
    MACHINE_RELOAD,
    MACHINE_REINIT,
    MACHINE_ACCEPT_LOSS,
    MACHINE_ACCEPT,        /* S6: this etcd is trusted although the state file says otherwise */
    MACHINE_PROMISED,      /* L6: a primary's POST /failsafe was acknowledged */
    MACHINE_RECORD_LOADED, /* S6: the state file was read, */
    MACHINE_RECORDED,      /* or written */
};

struct machine_event {
    enum machine_event_kind kind;
    union {
        struct {
            int64_t wall_offset_ms; /* the wall clock minus the monotonic one */
            struct store_identity store;
            struct guard_facts guard;
        } observed;
        struct {
            enum err_code code;
            const struct err *err; /* may be NULL */
        } operation;
        struct {
            int64_t timeout_ms; /* of the start; 0: as the settings say */
        } restart;
        struct {
            bool from_leader;
        } reinit;
        struct {
            struct mono at;
            const struct failsafe_ask *ask;
        } promised;
        struct {
            const struct store_memory *file; /* NULL: unreadable */
        } loaded;
        struct {
            struct mono at;
            bool succeeded;
        } recorded;
    };
};

/* How a module hands an event to whoever runs the machine and carries out its effects. */
typedef void machine_send_fn(void *arg, const struct machine_event *event);

/* Clears the view. */
void machine_init(struct machine *machine, struct view *view, struct mono now,
                  int64_t wall_offset_ms);
struct effects machine_step(struct machine *machine, const struct machine_event *event);

/* A plan runs, and the decision is no reason to interrupt it. */
bool machine_defers_decision(const struct machine *machine);
/* Sets what the member key shows beside PostgreSQL's state: tags, pause and checkpoint_pending. */
void machine_show(const struct machine *machine, struct member *member);

struct pace {
    bool busy; /* something is going on */
    int64_t in_ms, slack_ms;
};
/* After MACHINE_ACT: when the next cycle is due if no event comes first. */
struct pace machine_pace(const struct machine *machine);
