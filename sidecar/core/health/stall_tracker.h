#pragma once
/* Detects a stalled PostgreSQL from successive results of the SQL probe (H1). Does no I/O. */
#include <stdint.h>

#include "cluster/lsn.h"
#include "sidecar/core/health/stall_facts.h"

struct stall_sample {
    lsn_t position;          /* flushed on a primary, received on a standby */
    bool wal_waits;          /* a process waits to write WAL or to finish a commit */
    bool io_waits;           /* any process waits for I/O */
    bool clients_wait;       /* a client waits for I/O or for a standby */
    bool checkpoint_ignored; /* see struct stall_facts */
    bool checkpoint_syncs;
    bool shuts_down;
    /*
     * Identifies the last message of the synchronous WAL senders while commits wait for them, or of
     * a standby's idle WAL receiver; 0: there is no such process.
     */
    int64_t stream;
    int64_t stream_timeout_ms; /* a working process exits after this much silence; 0: never */
};

struct stall_tracker {
    struct stall_sample last;
    struct mono io_since;     /* processes wait for I/O, and the position is the same */
    struct mono sync_since;   /* the checkpointer is in fsync */
    struct mono stream_since; /* the sample's `stream` is unchanged */
};

void stall_tracker_add_sample(struct stall_tracker *tracker, struct stall_facts *facts,
                              const struct stall_sample *sample, struct mono at, int64_t ttl_ms);
/* Discards the earlier samples. Call it after progress, or when the server is shutting down. */
void stall_tracker_reset(struct stall_tracker *tracker, struct stall_facts *facts);
/*
 * Restarts the timing of every wait, because the sidecar did not run until `resumed_at` and could
 * not have seen a test finish. A suspected stall stays suspected, which keeps the leader from
 * removing its synchronous standby.
 */
void stall_facts_restart_timing(struct stall_facts *facts, struct mono resumed_at);
