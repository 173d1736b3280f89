#pragma once
/*
 * Part of the view: signs that the local PostgreSQL makes no progress (H1). Each field is the time
 * since which the condition has held without interruption, or 0 if it does not hold or was not
 * observed.
 */
#include "base/fields.h"
#include "base/instant.h"

#define STALL_FACTS_FIELDS(FIELD, TEXT, LIST)                                                      \
    /* a commit, or a standby's WAL receiver, waits and no WAL is flushed */                       \
    FIELD(struct mono, wal_since)                                                                  \
    FIELD(struct mono, connect_since) /* the postmaster has accepted no test connection */         \
    FIELD(struct mono, disk_since)    /* a test write of the sidecar has not finished */           \
    FIELD(struct mono, fsync_since)   /* a test write by PostgreSQL has not finished */            \
    /* clients wait for I/O or for a standby, and no WAL is flushed */                             \
    FIELD(struct mono, clients_since)                                                              \
    /* a WAL sender or receiver is silent, and has outlived its timeout */                         \
    FIELD(struct mono, stream_since)                                                               \
    FIELD(struct mono, killed_since) /* processes were killed and are not exiting */               \
    /* the checkpointer sleeps although a step waits for it */                                     \
    FIELD(struct mono, checkpoint_ignored_since)                                                   \
    /* the postmaster is in a smart shutdown, and waits for sessions */                            \
    FIELD(struct mono, shutdown_since)                                                             \
    FIELD(struct mono, login_since) /* test logins fail through a fault of the server */           \
    FIELD(bool, restart_repairs)    /* that fault ends with the postmaster */                      \
    FIELD(bool, one_database)       /* only postgresql.database fails, which is no stall */        \
    /* --- times of single events --- */                                                           \
    FIELD(struct mono, sampled_at) /* the probe was last answered */                               \
    /* a new session and test writes on all volumes last succeeded */                              \
    FIELD(struct mono, verified_at)                                                                \
    FIELD(int64_t, self_test_ms) /* how long that took */                                          \
    /* the startup process last did I/O, or was held up by a query or a pause */                   \
    FIELD(struct mono, startup_active_at)                                                          \
    FIELD(struct mono, stalled_at) /* a stall was last reported */
struct stall_facts {
    STRUCT_MEMBERS(STALL_FACTS_FIELDS)
};
