#pragma once
/* Transfers logical slots from the primary to this standby, at the primary's positions.
 *
 * The fetch queries the primary, waits for replay, checks that this standby has each slot's WAL,
 * and saves the decoding snapshots. It then returns the state file of a single slot (SLOT_COPY), or
 * has PostgreSQL synchronize any number (SLOT_SEED, slot_seed.h). That takes several rounds if the
 * primary's slots do not fit into one result. */
#include "sidecar/postgres/server.h"
#include "sidecar/postgres/slots/rules/slot_rules.h"
#include "sidecar/postgres/slots/slot_files.h"

struct slot_fetch;

/* Called once, from the loop, and may free the fetch. `file` is set for a successful copy. */
typedef void slot_fetch_done_fn(void *arg, const struct slot_file *file);

struct slot_fetch_spec {
    const struct slot_tasks *tasks; /* of one kind; borrowed */
    const char *conn_url;           /* the primary's */
    size_t reserved; /* number of free slots reserved for copies that are already staged */
    slot_fetch_done_fn *done;
    void *arg;
};

struct slot_fetch *slot_fetch_start(const struct pg_server *server,
                                    const struct slot_fetch_spec *spec);
struct slot_fetch *slot_fetch_free(struct slot_fetch *fetch);
/* Why the task with this index has failed, or NULL. Call from `done`. */
const char *slot_fetch_error(const struct slot_fetch *fetch, size_t index);
