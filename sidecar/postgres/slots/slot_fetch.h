#pragma once
/* Brings a logical slot of the primary to this standby, at the primary's position.
 *
 *   ask the primary -> await replay -> check the WAL -> snapshot -> (copy) done, with the state file
 *                                                                -> (seed) anchor -> synchronize -> done
 *
 * Left alone, PostgreSQL synchronizes a new slot only once its consumer has passed the standby's own horizon,
 * which an idle consumer never does. The primary's slot has protected the older catalog rows all along, so
 * seeding lowers that horizon with a temporary slot, the anchor. */
#include "settings/slots.h"
#include "sidecar/postgres/slots/slot_files.h"

struct postgres;
struct slot_fetch;

/* Called once, from the loop, and may free the fetch. `file` is set for a successful copy. */
typedef void slot_fetch_done_fn(void *arg, const struct err *err, const struct slot_file *file);

struct slot_fetch_spec {
    struct slot_spec slot;
    bool seed;
    const char *conn_url; /* the primary's */
    size_t reserved;      /* free slots that other copies will take */
    slot_fetch_done_fn *done;
    void *arg;
};

struct slot_fetch *slot_fetch_start(struct postgres *postgres, const struct slot_fetch_spec *spec);
struct slot_fetch *slot_fetch_free(struct slot_fetch *fetch);
