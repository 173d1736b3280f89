#pragma once
/* The WAL archive: what the primaries have put there, a restore_command that reads it, hangs or is
 * fatal, and the administrator who waits for it. Recovery reads only its own timeline from there. */
#include "sidecar/core/rejoin/archive_use.h"
#include "tests/sim/pg.h"

struct sim;

/* restore_command is the user's own, which every standby has; or it reads the built-in repository. */
bool archive_is_own(const struct sim *sim);
bool archive_is_repository(const struct sim *sim);
/* The running server has a restore_command. */
bool archive_is_read_by(const struct sim *sim, int node);

void archive_tick(struct sim *sim); /* every 100 ms */
/* Recovery runs restore_command until that has no more. Returns false if it hangs or is fatal. */
bool archive_restore(struct sim *sim, int node);
/* Completes the view as the sidecar's restore_watch does, for the memory `use`. */
struct archive_effects archive_observe(const struct sim *sim, int node, unsigned exits,
                                       struct archive_use *use, struct view *view);
/* In each cycle of a sidecar, before its decision. */
void archive_before_cycle(struct sim *sim, int node);
