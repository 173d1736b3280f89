#pragma once
/* The state machine of a data member: events in, effects out, no I/O and no clock. The sidecar and
 * the simulation both run it. A cycle is:
 *
 *   observe  the caller fills the view
 *   decide   MACHINE_OBSERVED
 *   publish  the caller writes the member key (machine_fill_member)
 *   report   MACHINE_REPORTED
 *   plan     MACHINE_PLAN
 *   act      MACHINE_ACT
 *
 * The other events may come at any time between these. Callers read the machine but never write it.
 * The same holds for the parts of the view that last from cycle to cycle: memory, requests and
 * accept_restored. */
#include <stdint.h>

#include "cluster/short_request.h"
#include "sidecar/core/decide.h"
#include "sidecar/core/effects.h"
#include "sidecar/core/election/record.h"
#include "sidecar/core/lease/failsafe.h"
#include "sidecar/core/lease/guard_watch.h"
#include "sidecar/core/operations/journal.h"
#include "sidecar/core/run.h"

enum {
    CYCLE_MIN_MS = 20,      /* the minimum interval, unless an immediate cycle is requested */
    CYCLE_HANDOVER_MS = 15, /* the interval while clients wait for a peer's position */
    CYCLE_BUSY_MS = 100,    /* the maximum interval while the member is busy */
    CYCLE_IDLE_MS = 1000,   /* the interval while it is idle */
    CYCLE_SLACK_MS = 350,   /* an idle cycle may be this much later, to share another wake-up */
};

/* The backoff before a failed plan is tried again. */
struct retry {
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
    struct journal journal;
    int64_t leader_seen;     /* create_revision of the leader key in the last cycle */
    struct mono observed_at; /* 0: never */
    int64_t wall_offset_ms;
};

enum machine_event_kind {
    MACHINE_OBSERVED,      /* the view is updated: update the memory and decide */
    MACHINE_REPORTED,      /* the alarms are known: advance the journal's operations */
    MACHINE_PLAN,          /* interrupt a less urgent plan; if none runs, build the next one */
    MACHINE_ACT,           /* begin that plan, or advance the running one */
    MACHINE_WITNESS_CYCLE, /* the whole cycle of a witness, which has nothing to decide */
    MACHINE_OPERATION_ENDED,
    MACHINE_NO_OPERATION, /* the step has no operation to start, only a condition */
    MACHINE_RESTART,      /* this and the next five are an administrator's requests */
    MACHINE_CANCEL_RESTART,
    MACHINE_SWITCHOVER,
    MACHINE_RELOAD,
    MACHINE_REINIT,
    MACHINE_ACCEPT_LOSS,
    MACHINE_ACCEPT,           /* trust this etcd although it does not match the state file (S6) */
    MACHINE_REVERT_UPGRADE,   /* return to the version before a major upgrade */
    MACHINE_FAILSAFE_ACKED,   /* a primary's POST /failsafe was acknowledged (L6) */
    MACHINE_SHORT_GRANTED,    /* a request about a short lease was agreed to (N1) */
    MACHINE_JOURNAL_LOADED,   /* an entry that the previous process saved */
    MACHINE_OPERATION_STORED, /* an operation's record in etcd */
    MACHINE_RECORD_LOADED,    /* the state file was read (S6) */
    MACHINE_RECORDED,         /* a write of the state file has ended (S6) */
};

struct machine_event {
    enum machine_event_kind kind;
    union {
        struct {
            int64_t wall_offset_ms; /* the wall clock minus the monotonic one */
            struct dcs_identity dcs;
            struct guard_facts guard;
        } observed;
        struct {
            enum err_code code;
            const struct err *err; /* may be NULL */
        } operation;
        const struct server_report *server;
        const struct journal_entry *saved;
        const struct operation *stored;
        struct restart_options restart;
        struct {
            const struct failover_request *request;
            const char *refusal; /* NULL: it was written to /failover */
        } switchover;
        struct {
            bool from_leader;
        } reinit;
        struct {
            struct mono at;
            const struct failsafe_request *request;
        } failsafe_acked;
        struct {
            struct mono at;
            const struct short_request *request;
            const char *address;
        } short_granted;
        struct {
            const struct dcs_memory *file; /* NULL: unreadable */
        } loaded;
        struct {
            struct mono at;
            bool succeeded;
        } recorded;
    };
    struct mono at; /* of an administrator's request; 0: the time of the view */
};

/* Passes an event to the code that runs the machine and carries out its effects. */
typedef void machine_send_fn(void *arg, const struct machine_event *event);

/* Leaves in the view only what a sidecar that started at that time would observe (I4). */
void machine_forget(struct view *view, struct mono started_at);
/* Initializes the machine and zeroes the view. */
void machine_init(struct machine *machine, struct view *view, struct mono now,
                  int64_t wall_offset_ms);
struct effects machine_step(struct machine *machine, const struct machine_event *event);

/* The record of the administrator's request that was just passed to machine_step(). */
const struct operation *machine_last_request(const struct machine *machine);

/* Returns true if a plan is running and the current decision does not interrupt it. */
bool machine_defers_decision(const struct machine *machine);
/* Sets the fields of the member key that depend on the machine, such as tags, pause and
 * checkpoint_pending. */
void machine_fill_member(const struct machine *machine, struct member *member);

struct cycle_timing {
    bool busy; /* a plan, a state change or a wait is in progress */
    int64_t in_ms, slack_ms;
};
/* Returns when the next cycle is due if no event comes first. Call it after MACHINE_ACT. */
struct cycle_timing machine_next_cycle_timing(const struct machine *machine);
