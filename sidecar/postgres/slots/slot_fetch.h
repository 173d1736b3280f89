#pragma once
/* Transfers a logical slot from the primary to this standby, at the primary's position.
 *
 * The fetch queries the primary, waits for replay, checks that this standby has the slot's WAL, and
 * saves the decoding snapshot. It then returns the slot's state file, or with `seed` has PostgreSQL
 * synchronize the slot.
 *
 * PostgreSQL synchronizes a new slot only once its consumer has passed the standby's own WAL and
 * catalog_xmin horizon, which an idle consumer never does. A temporary physical slot, the anchor,
 * lowers that horizon. This is safe because the primary's slot has protected those rows all
 * along. */
#include "settings/slots.h"
#include "sidecar/postgres/server.h"
#include "sidecar/postgres/slots/slot_files.h"

struct slot_fetch;

/* Called once, from the loop, and may free the fetch. `file` is set for a successful copy. */
typedef void slot_fetch_done_fn(void *arg, const struct err *err, const struct slot_file *file);

struct slot_fetch_spec {
    struct slot_spec slot;
    bool seed;
    const char *conn_url; /* the primary's */
    size_t reserved;      /* number of free slots reserved for copies that are already staged */
    slot_fetch_done_fn *done;
    void *arg;
};

struct slot_fetch *slot_fetch_start(const struct pg_server *server,
                                    const struct slot_fetch_spec *spec);
struct slot_fetch *slot_fetch_free(struct slot_fetch *fetch);
