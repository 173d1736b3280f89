#pragma once
/* Polls the running PostgreSQL server. Each round runs one combined query on a persistent session.
 * On a standby it also runs IDENTIFY_SYSTEM, the only exact source of the timeline. The timeline
 * history is read from the disk. The results of a round are published together or not at all. */

#include "loop/loop.h"
#include "settings/config.h"
#include "sidecar/core/health/stall_tracker.h"
#include "sidecar/core/sync/sync_wait.h"
#include "sidecar/core/view/view.h"
#include "sidecar/facts/pg_facts.h"
#include "sidecar/postgres/datadir/paths.h"

struct probe;
typedef void probe_changed_fn(void *arg);

/* A parameter's value in the running server. */
struct probe_setting {
    char name[LIMIT_NAME];
    char value[PG_VALUE_MAX]; /* truncated if longer */
    bool pending;             /* pending_restart in pg_settings */
};

/* The results of the latest rounds, for the current postmaster. */
struct probe_state {
    bool answered; /* this postmaster has answered a query at least once */
    /* The results are usable. Stays set while the server is slow or out of connections, until
     * `stale`. */
    bool queryable;
    bool stale;              /* rounds have been failing for seconds; implies !queryable */
    bool unobserved;         /* `stale` was set at some time since the last result; see pg_view */
    bool starting;           /* the last round failed with cannot_connect_now */
    struct mono answered_at; /* time of the last response, even an error; MONO_NEVER: none */
    struct mono viewed_at;   /* when `view` was last updated; MONO_NEVER: not yet */
    uint64_t system_id;
    int64_t oldest_waiter; /* identifies the oldest commit that waits for a standby; 0: none */
    lsn_t oldest_waiter_lsn;
    struct sync_wait sync_wait;
    struct stall_sample stall;
    /* Only the fields that the server reports are set: role, timeline, positions, replication state
     * and waiting commits. */
    struct pg_view view;
    struct pg_facts
        facts; /* state, role, pending and progress are filled in by postgres_fill_facts */
    unsigned settings_round;   /* number of times `settings` was read; 0: not yet */
    unsigned settings_request; /* the request that `settings` answers */
    size_t n_settings;         /* command-line parameters, and those that are pending a restart */
    struct probe_setting *settings;
    struct mono not_streaming_since;   /* on a standby; MONO_NEVER once streaming works */
    lsn_t stream_lost_at;              /* the replay position at `not_streaming_since` */
    struct mono stream_seen_since;     /* 0: the last round saw no streaming */
    struct mono shown_streaming_until; /* MONO_NEVER while it streams; 0: it never did */
    /* Rounds in a row that succeeded in the spare database after an error in the configured one. */
    unsigned detours;
    char last_error[512]; /* why the server cannot be queried, or "" */
};

/* Creates the probe. `config` and `paths` are borrowed, and read at each connection attempt.
 * `changed` is called after every round, even a failed one. */
struct probe *probe_new(struct loop *loop, const struct config *const *config,
                        const struct pg_paths *paths, const bool *database_fails,
                        probe_changed_fn *changed, void *arg);
struct probe *probe_free(struct probe *probe);
const struct probe_state *probe_state(const struct probe *probe);
/* Returns the timeline history file's text if it may be too long for the view; else NULL. */
const char *probe_history_file(const struct probe *probe);

/* Starts probing if a postmaster is or may be running. Otherwise closes the sessions and discards
 * the state. `child` distinguishes one postmaster from the next. */
void probe_set_running(struct probe *probe, bool running, uint64_t child);
/* Call once per cycle. Sets the members whose WAL senders must be in the view. */
void probe_set_members(struct probe *probe, const struct dcs_view *dcs);
/* While `busy` is set, rounds run at a short interval. */
void probe_set_busy(struct probe *probe, bool busy);
/* Starts a round now, or right after the current one. */
void probe_run_now(struct probe *probe);
/* Like probe_run_now, and also reads the parameters that are pending a restart. Call after a reload
 * or a change of the settings. */
void probe_refresh_settings(struct probe *probe);
/* True once the state has the readings that probe_refresh_settings() has asked for. */
bool probe_settings_are_current(const struct probe *probe);
/* Resets the time since which the standby has not streamed. Call when its upstream changes. */
void probe_reset_streaming(struct probe *probe);
