#pragma once
/* Asks the running Postgres how it is: one combined query on a kept session, on a standby also
 * IDENTIFY_SYSTEM (the only exact word on its timeline), and the timeline's history from the disk.
 * A round is taken over as a whole or not at all. Decides nothing. */
#include <stdbool.h>

#include "loop/loop.h"
#include "settings/config.h"
#include "sidecar/core/stall_tracker.h"
#include "sidecar/core/view.h"
#include "sidecar/postgres/datadir/place.h"
#include "sidecar/postgres/probe/facts.h"

struct probe;
typedef void probe_changed_fn(void *arg);

/* A parameter as the running server has it. */
struct probe_setting {
    char name[LIMIT_NAME];
    char value[PG_VALUE_MAX]; /* cut where longer */
    bool pending;             /* the server itself says that it waits for a restart */
};

/* What the last rounds brought, of the postmaster that runs now. */
struct probe_state {
    bool answered;  /* this postmaster has answered a query at least once */
    bool queryable; /* and the last attempt did, too, or failed for want of a connection slot */
    bool stale;     /* rounds have been failing for seconds; implies !queryable */
    struct mono answered_at; /* any word of a living server; MONO_NEVER: none */
    struct mono viewed_at;   /* when `view` was taken over; MONO_NEVER: there is none */
    uint64_t system_id;
    int64_t oldest_waiter; /* identifies the oldest commit that waits for a standby; 0: none */
    lsn_t oldest_waiter_lsn;
    struct stall_sample stall;
    struct pg_view view;     /* in_recovery, timeline, position, streaming, ssn, ssn_names, waiters,
                               walsenders, checkpointed: the rest is empty */
    struct pg_facts facts;   /* state, role, pending, progress are others' to fill */
    unsigned settings_round; /* counts answers; 0: none yet */
    size_t n_settings;       /* those of the command line, and those that wait for a restart */
    struct probe_setting *settings;
    struct mono not_streaming_since;   /* standby; MONO_NEVER once a stream works */
    lsn_t stream_lost_at;              /* the replay position at that time */
    struct mono stream_seen_since;     /* 0: the last round saw none */
    struct mono shown_streaming_until; /* MONO_NEVER while it streams; 0: it never did */
    char trouble[512];                 /* why it cannot be asked; "" */
};

/* `config` as in session_options; the place is borrowed. `changed` is called after every round, good or bad. */
struct probe *probe_new(struct loop *loop, const struct config *const *config,
                        const struct place *place, probe_changed_fn *changed, void *arg);
struct probe *probe_free(struct probe *probe);
const struct probe_state *probe_state(const struct probe *probe);
/* The server's history file, if it may have more entries than the view; else NULL. */
const char *probe_history_file(const struct probe *probe);

/* A postmaster runs, or may run (`child` tells one from the next): ask. Otherwise: close and forget. */
void probe_set_running(struct probe *probe, bool running, uint64_t child);
/* In every cycle: the members, whose WAL senders must be in the view. */
void probe_see_members(struct probe *probe, const struct store_view *store);
/* Look often: something is going on. */
void probe_set_busy(struct probe *probe, bool busy);
/* Look now, or right after the round that runs. */
void probe_look(struct probe *probe);
/* A reload was sent, or settings have changed: ask for parameters that wait for a restart, too. */
void probe_look_at_settings(struct probe *probe);
/* Forget since when nothing was streamed: there is another upstream. */
void probe_restart_follow(struct probe *probe);
