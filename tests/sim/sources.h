#pragma once
/* The sources from which a sidecar fills its view. A fault makes any set of them late or unavailable. The
 * observers ask here before they take a reading or accept a message, and know no particular fault. */
#include <stdint.h>

#include "tests/sim/queue.h"

#define SOURCES(X)                                                                                 \
    X(SQL, "the probe of PostgreSQL")                                                              \
    X(DATA_DIR, "the data directory")                                                              \
    X(WAL_FILES, "the WAL files")                                                                  \
    X(UNMANAGED, "the search for an unmanaged server")                                             \
    X(RESTORE, "the search for a hung restore_command")                                            \
    X(UPSTREAM, "the upstream's response")                                                         \
    X(GUARD, "the guard's reports")                                                                \
    X(WATCH, "the etcd watch")                                                                     \
    X(HOLDER_LEASE, "the last leader's lease")                                                     \
    X(PEERS, "other members' positions")                                                           \
    X(SURVEY, "which members have data")
#define SOURCE_ENUM(name, text) SOURCE_##name,
enum source_kind { SOURCES(SOURCE_ENUM) SOURCE_MAX };

enum reading {
    READING_FRESH,
    READING_LATE,    /* the previous one still stands */
    READING_UNKNOWN, /* there is none */
};

struct source_fault {
    enum reading effect; /* READING_FRESH: no fault */
    int64_t delay_us;    /* READING_LATE */
    int64_t next_us;     /* when a late source gives its next reading */
};

const char *source_name(enum source_kind source);

/* For a source that is polled. */
enum reading source_read(struct sim *sim, int node, enum source_kind source);
/* For a source that sends messages: how much longer this one takes; -1: it is lost. */
int64_t source_delay_us(struct sim *sim, int node, enum source_kind source);
bool source_is_impaired(const struct sim *sim, int node, enum source_kind source);
