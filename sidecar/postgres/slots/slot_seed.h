#pragma once
/* Makes PostgreSQL synchronize logical slots that this standby has checked (slot_fetch.h).
 *
 * PostgreSQL synchronizes a new slot only once its consumer has passed the standby's own WAL and
 * catalog_xmin horizon, which an idle consumer never does. A temporary physical slot, the anchor,
 * lowers that horizon. This is safe because the primary's slots have protected those rows all
 * along.
 *
 * PostgreSQL stops at the first slot whose name the standby uses for a slot of its own, as a former
 * primary does. Only the slot that it names is replaced, because no later one could be synchronized
 * yet. A spare keeps that slot's position meanwhile, in case the primary fails. */
#include "settings/slots.h"
#include "sidecar/postgres/server.h"

#define SLOT_SEED_NO_ROOM "all replication slots are in use; raise max_replication_slots"

struct slot_seed;

struct slot_seed_spec {
    lsn_t restart_lsn;     /* the anchor's: the lowest of the primary's slots */
    uint64_t catalog_xmin; /* likewise, with its epoch */
    /* Returns the declaration of the standby's own slot `name` if it may be replaced, or NULL. */
    const struct slot_spec *(*replaceable)(void *arg, const char *name);
    /* Called once, from the loop, and may free the seed. `error` is NULL if PostgreSQL has tried
     * every slot. `blocker` is the slot at which it stopped, or "". */
    void (*done)(void *arg, const char *error, const char *blocker);
    void *arg;
};

struct slot_seed *slot_seed_start(const struct pg_server *server,
                                  const struct slot_seed_spec *spec);
struct slot_seed *slot_seed_free(struct slot_seed *seed);
