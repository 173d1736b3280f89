#pragma once
/* A model of PostgreSQL: WAL as branches that promotions open, unclean stops, orphaned backends, the
 * checkpointer's delayed flag of synchronous replication, walsenders that obey a reload each at its own
 * time, the acknowledgement rules of synchronous_commit = on. Truth; what a node knows of it is
 * observed (observe.c). */
#include <stdint.h>

#include "cluster/sync_state.h"
#include "cluster/timeline.h"
#include "sidecar/core/view/view.h"
#include "tests/sim/dcs.h"

enum { BRANCHES_MAX = 96, WAITERS_MAX = 8, RECORD = 100 };

/* WAL that one server wrote: everything of `parent` up to `fork`, then its own. */
struct branch {
    int parent;   /* -1: of an initdb */
    int promoted; /* the node whose promotion began it; NODE_NONE: none did */
    lsn_t fork;
    lsn_t acked;    /* the last commit that was acknowledged on it; LSN_NONE: none */
    lsn_t archived; /* the end of its WAL in the archive */
    uint64_t system_id;
    struct timeline timeline;
};

struct sync_names {
    enum sync_names_kind kind;
    node_set names;
    int any; /* the k of "ANY k"; 0: all names */
};

/* The end of a record on a branch. */
struct wal_place {
    int branch;
    lsn_t lsn; /* LSN_NONE: there is no such record */
};

enum replay_pace { REPLAY_KEEPS_UP, REPLAY_IS_SLOW, REPLAY_IS_PAUSED, REPLAY_IS_DELAYED };
enum start_result {
    START_SUCCEEDS,
    START_FAILS_AT_ONCE,
    START_FAILS_WITH_ARCHIVE, /* restore_command has an exit status above 125 */
    START_FAILS_IN_RECOVERY
};

/* A walsender on the primary, for the standby of that index. */
struct sender {
    bool connected;
    uint32_t conn;
    bool inflight;
    lsn_t flush;
    bool has_backlog;
    lsn_t historic_end; /* it has sent an earlier timeline up to here, and no more; else LSN_NONE */
    int64_t heard_us;   /* its last answer */
    bool overlooked;    /* that answer came too early to count */
    struct sync_names sync_names; /* as this process has read it */
    int64_t broken_us;            /* since when the network does not carry it; 0: it does */
};

struct pg {
    /* The volume. */
    enum data_dir dir;
    bool fresh;         /* a complete initdb waits beside */
    bool repair_fails;  /* its tools cannot reach the leader, although its WAL receiver can */
    uint64_t system_id; /* of dir, or of the fresh one */
    int branch;
    lsn_t flush;
    lsn_t control;        /* position that the control file tells */
    lsn_t last_commit;    /* as a primary of this timeline */
    lsn_t slot[DATA_MAX]; /* each standby's position at the last clean stop */
    bool clean_stop, was_primary;
    bool held;          /* standby.signal keeps it on its timeline */
    bool held_primary;  /* the hold began after a crash as the primary, as that file also records */
    lsn_t min_recovery; /* not consistent before */
    bool torn;          /* pg_rewind was cut short */
    bool own_record;    /* crash recovery has written a record that its branch does not have */
    bool lost;          /* the volume was lost or set back by a fault since it was last whole */
    struct sync_names sync_names_disk;
    struct upgrade_disk upgrade;
    enum start_result start;
    enum replay_pace replay;
    /* Recovery starts from a snapshot with too many subtransactions. Hot standby does not open until
     * a primary sends a complete one, which it does once that transaction has ended. */
    bool overflowed;

    /* The processes. */
    enum pg_state state;
    uint32_t starts;
    bool unmanaged;  /* started by hand, so not the guard's child */
    bool postmaster; /* lives */
    bool backends;   /* client backends may run */
    bool in_recovery;
    bool stop_told;
    bool exiting;   /* all of it is killed, and only frees its memory */
    bool shut_down; /* the shutdown checkpoint of a primary is written */
    bool promoting;
    uint32_t reserved_tli; /* the promotion skips the timelines up to this one (V3) */
    bool blockers_ended;
    int64_t restore_hung_us; /* since when restore_command blocks the promotion; 0: it does not */
    unsigned restore_exits;  /* caused by that command, since the sidecar started */
    bool without_archive;    /* it was started without restore_command */
    bool checkpointed;
    unsigned start_failures;
    int64_t since_us;
    struct sync_names sync_names; /* the postmaster's: what a new session shows */
    bool flag;                    /* the checkpointer's: backends wait */
    int64_t checkpointer_busy_us;
    bool hung;          /* a backend that does not end when told */
    int64_t slow_us;    /* each flush takes that much longer */
    int64_t stalled_us; /* since when the postmaster is stopped, or the disk hangs; 0: neither */
    bool disk_hangs;
    bool replaying; /* this start got as far as recovery */
    bool recovered;
    int limits;            /* the level of max_connections and the like that it was started with */
    bool awaits_limits;    /* replay is paused before a record that raises them */
    bool reads_repository; /* its restore_command does */
    bool aims_at_copy;     /* recovery has read the history of a promoted copy (site_archive.h) */

    /* As primary. */
    struct sender sender[DATA_MAX];
    lsn_t waiter[WAITERS_MAX];
    int n_waiters;
    lsn_t shown;      /* the last commit that it had at its start, which readers see */
    lsn_t released;   /* commits up to here need not wait */
    int64_t moved_us; /* when waiters were last let go */
    bool probe_waits;

    /* As standby. */
    lsn_t backlog;     /* flushed, and not replayed */
    bool has_streamed; /* since its start */
    int upstream;
    bool follows_remote; /* of a standby cluster, in place of an upstream */
    bool connected;
    int connected_to;
    uint32_t conn;
    int64_t refused_us; /* since when the upstream refuses; 0: it does not */
    int64_t retry_us;
    int64_t broken_us;
};

struct sim;

void pg_init(struct sim *sim);
/* Connections, time-outs: every 100 ms. */
void pg_tick(struct sim *sim);

bool pg_tree_alive(const struct pg *pg);
bool pg_starts_held(const struct pg *pg); /* as last_run_of */
bool pg_writable(const struct pg *pg);
/* Is (branch, lsn) part of the WAL that ends at (of, end)? */
bool wal_contains(const struct sim *sim, int of, lsn_t end, int branch, lsn_t lsn);
/* The last position common to both. */
lsn_t wal_common(const struct sim *sim, int a, lsn_t a_end, int b, lsn_t b_end);
int branch_new(struct sim *sim, int parent, lsn_t fork, uint64_t system_id);

void pg_start(struct sim *sim, int node, bool as_primary);
void pg_stop_fast(struct sim *sim, int node);
/* A stop that the hang has held up goes on. */
void pg_end_hang(struct sim *sim, int node);
void pg_kill_tree(struct sim *sim, int node); /* by the guard: takes a moment */
void pg_dead(struct sim *sim, int node);      /* nothing is left, at once */
void pg_postmaster_crash(struct sim *sim, int node);
void pg_backend_crash(struct sim *sim, int node);
void pg_promote(struct sim *sim, int node);
void pg_restore_returns(struct sim *sim, int node); /* a restore_command that hangs */
void pg_set_sync_names(struct sim *sim, int node,
                       struct sync_names sync_names); /* on disk, and the reload */
void pg_write_record(struct sim *sim, int node);
lsn_t pg_commit(struct sim *sim, int node); /* one commit at `on` */
void pg_reload(struct sim *sim, int node);
void pg_cancel_waiters(struct sim *sim, int node);
void pg_disconnect(struct sim *sim, int node); /* standby: its receiver ends */

/* replay.c */
lsn_t pg_replayed(const struct pg *pg);
lsn_t pg_position(const struct pg *pg); /* as the running server reports it */

/* repl.c: WAL from primaries to standbys. */
void repl_send(struct sim *sim, int primary, int standby);
void repl_close_sender(struct sim *sim, int primary, int standby);
void repl_release(struct sim *sim, int primary, int standby);
void repl_tick(struct sim *sim, int standby);
int repl_priority(const struct sender *sender, int standby);
int repl_needed(const struct sync_names *sync_names);
node_set repl_chosen(const struct sim *sim, int primary, const struct sync_names *sync_names);
