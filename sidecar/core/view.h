#pragma once
/* Everything that decide() may look at: one observation, taken at .now. Plain data; no pointer to a
 * live thing, no clock. Positions of other members are what the store last told, unless said. */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/instant.h"
#include "base/limits.h"
#include "cluster/lease.h"
#include "cluster/tags.h"
#include "sidecar/core/view_drain.h"
#include "sidecar/core/view_pg.h"
#include "sidecar/core/view_store.h"

struct guard_view {
    bool connected;
    bool dead; /* the guard itself is known to be gone: its tree is ours to kill (part 3) */
    bool
        tree_alive; /* something of the child's tree runs or may run (G1: false only on its word) */
    bool exiting;   /* … but all of it is exiting, and can run no code any more (G1) */
    bool gone;      /* not connected, and nothing of it runs: it ended with its container */
    bool has_deadline;
    struct mono deadline;
    bool lifted;      /* L8: the child runs without a deadline until one is offered */
    int64_t lease_id; /* cookie (L7); 0: none */
    int64_t create_revision;
    bool stop_requested;   /* G2, or SIGTERM with guards of our own */
    bool watchdog_failed;  /* G4: it is required, and does not work */
    bool watchdog_unarmed; /* G4: it is required, and not armed now */
};

/* What the settings say, as far as a decision needs it. */
struct policy {
    int64_t ttl_ms;
    bool cpu_limited;
    bool sync_on;     /* synchronous_mode: on or quorum */
    bool sync_quorum; /* synchronous_mode: quorum */
    bool sync_strict;
    int sync_count; /* synchronous_node_count */
    int64_t max_lag_on_failover;
    int64_t max_lag_on_syncnode; /* <= 0: off */
    bool remote_apply;           /* the configured synchronous_commit */
    bool pause;
    bool failsafe;
    bool use_rewind;
    bool clone_on_divergence; /* remove_data_directory_on_diverged_timelines */
    bool clone_on_rewind_failure;
    bool auto_reclone; /* otherwise, move the old data aside and clone */
    int64_t primary_start_timeout_ms;
    int64_t primary_stop_timeout_ms; /* 0: not set */
    int64_t stall_timeout_ms;      /* primary_stall_timeout; 0: a stalled leader is not replaced */
    bool pre_promote, before_stop; /* these scripts are configured */
    int64_t pooler_pause_ms;       /* 0: this member accepts no poolers */
    bool standby_cluster;          /* the leader stays in recovery (core/remote.h) */
    bool remote_streams;           /* and has a host to stream from, not only an archive */
    bool remote_archive;           /* or a restore_command */
    bool promoting;                /* it applies only until the promotion (core/promotion.h) */
    bool may_bootstrap;        /* the configuration has a bootstrap section, or default initdb */
    bool clone_without_leader; /* a replica method has no_leader */
};

/* What the remote primary of a standby cluster has answered; zero: nothing. */
struct remote_view {
    uint64_t system_id;
    struct timeline timeline;
};

struct poolers_view {
    unsigned registered;
    int64_t paused; /* the pause that all of them have acknowledged; 0: none */
};

/* Orders of a person through REST, kept until done. */
struct orders {
    bool restart; /* or start, where Postgres is down */
    int64_t
        start_timeout_ms; /* … how long that start may take before another leads; 0: as the settings say */
    bool reload;
    bool reinit;
    bool from_leader; /* that reinit ignores members tagged clonefrom */
    bool accept_loss; /* the promotion of this member waits for no further WAL */
    bool claim; /* an etcd that knows no cluster was accepted: our data are to be its cluster's */
};

/* A member that did not confirm in time when it should have joined /sync: commits wait meanwhile. */
struct late {
    char name[LIMIT_NAME];
    unsigned times;       /* in a row */
    lsn_t goal;           /* once it has flushed this it may be tried at once, */
    struct mono retry_at; /* else not before */
};

/* About the member that the tag `replicatefrom` names (core/cascade.h). */
struct cascade_memory {
    struct mono grace_until;  /* it is not left before, although it receives no WAL */
    struct mono detour_until; /* it did not supply WAL: the leader is followed until then */
};

/* About manual operations in pause (core/pause.h). */
struct pause_memory {
    bool exposed;    /* PostgreSQL was down in pause: an unmanaged server may run, */
    bool checked;    /* unless it was stopped, or none was found, when none could start any more */
    bool leaderless; /* nobody has held the leader key since the cluster was paused */
    bool stays_down; /* the key was released for a server that was already down */
    bool reclaims;   /* the last leader was asked to restart, and may acquire the key in pause */
    struct mono restart_until; /* an unmanaged primary is not replaced by a standby before */
};

enum replay_stall {
    REPLAY_STALL_NONE,
    REPLAY_STALL_HELD,   /* paused, or blocked by a query; a promotion would resume it */
    REPLAY_STALL_HUNG,   /* the next record is here, and is not replayed */
    REPLAY_STALL_NO_WAL, /* the next record does not arrive although the leader lives */
    REPLAY_STALL_DIVERGED,
};

/* About the progress of replay (core/replay_stall.h). */
struct replay_memory {
    enum replay_stall stall;
    lsn_t stalled_at;
    bool left_behind; /* REPLAY_STALL_NO_WAL, although WAL is available to replay */
    lsn_t seen;       /* the replay position, */
    struct mono since;
    bool has_record; /* and a complete record follows it */
    bool overdue;    /* it has waited too long; the leader's keys were then: */
    int64_t renewal;
    lsn_t optime;
};

/* What this process remembers between cycles: facts about its own acts, no opinions. */
struct memory {
    bool rewind_failed;  /* since the leader changed */
    bool rewind_checked; /* pg_rewind said that nothing was needed, or succeeded, for this leader */
    unsigned rewinds;    /* completed since the leader changed or this member last streamed */
    bool clone_unproven; /* a clone was put in place here, and has not streamed yet */
    bool handed_over;    /* the guard was told that the requested stop may go on */
    struct cascade_memory cascade;
    struct pause_memory pause;
    struct replay_memory replay;
    struct promotion_memory promotion;
    struct mono started_at;     /* of this process */
    struct mono promised_until; /* L6: no race before: a primary asked, and was told yes; 0: none */
    char promised_to[LIMIT_NAME];
    struct mono promoted_at;           /* our own last promotion; 0: none */
    struct mono wal_searched_at;       /* the end of the last ACT_READ_WAL; 0: none */
    struct mono pre_promote_failed_at; /* 0: never */
    struct mono grow_failed_at;        /* the last growth of the set that did not succeed */
    size_t n_late;
    struct late late[LIMIT_MEMBERS];
    size_t n_failed;
    struct late failed[LIMIT_MEMBERS]; /* on probation until retry_at (sync_note_failures) */
};

struct view {
    struct mono now;
    bool clear_head; /* A5: the loop ran on time and the clocks agree */
    char self[LIMIT_NAME];
    struct tags tags;
    bool accept_restored; /* S6: a person accepted this store */
    struct pg_view pg;
    struct guard_view guard;
    struct lease lease;
    struct store_view store;
    struct poolers_view poolers;
    struct remote_view remote;
    struct drain_view drain;
    struct policy policy;
    struct orders orders;
    struct memory memory;
};

/* What a former leader taught does not hold against a new one. */
void memory_forget_leader(struct memory *memory);

/* Facts that several rules ask for. */
bool view_holds_lease(const struct view *view); /* the key is ours and the lease holds now */
bool view_is_primary(const struct view *view);  /* the running Postgres may accept writes */
bool view_self_leads(const struct view *view);  /* the store says that we are the leader, and the
                                                       key is this very process's */
bool view_other_leads(const struct view *view); /* somebody else does */
/* G1: processes remain, but none can ever commit again: all are exiting, or the shutdown checkpoint is
 * written. That is enough to release the key, and not enough to touch the data directory. */
bool view_is_inert(const struct view *view);
/* /failover is there and its time has come. What is scheduled is not done in pause (patroni-compat 1.9). */
bool view_failover_due(const struct view *view);
/* A primary whose key is gone, and nobody else may take it: every member of /failsafe has promised
 * (L6), or the guard's deadline is lifted and the holder record is the one of that lift (L8). */
bool view_may_retake(const struct view *view);
const struct peer *view_peer(const struct view *view, const char *name); /* NULL when unknown */
bool view_leader_is_primary(
    const struct view *view); /* another member leads, as primary or standby leader */
/* Whom a base backup is taken from: of the members with the tag `clonefrom` that stream from the leader, on
 * its timeline, our `replicatefrom` or the one that is furthest on; else the leader. */
const char *view_clone_source(const struct view *view);
const struct walsender *view_walsender(const struct view *view, const char *name);
/* S6: etcd is not the one that our volume knows, or that memory cannot be read: no leading before a person
 * has had a look. */
bool view_distrusts_store(const struct view *view);
/* S7: our history contains the confirmed position and we have got that far. */
bool view_has_confirmed(const struct view *view);
/* Our history does, and only the checkpoint of a server that ended as primary lies before it: what local
 * WAL holds beyond that is not known and was not looked at. */
bool view_may_have_confirmed(const struct view *view);
/* pre_promote has failed within the last ttl, which is left to the other candidates. */
bool view_pre_promote_failed(const struct view *view);
/* Promoted a moment ago: what is in no hurry must not keep the disk from the first commits. */
bool view_fresh_primary(const struct view *view);
/* Milliseconds until that is over; 0: it is. */
int64_t view_fresh_for_ms(const struct view *view);
/* A member of /sync other than self that looks able to take over at once. */
bool view_peer_is_ready(const struct view *view, const struct peer *peer);
const struct peer *view_ready_successor(const struct view *view);
/* restore_command has blocked recovery for so long that a restart without it is due. */
bool view_restore_stalled(const struct view *view);
