#pragma once
/* A standby cluster's promotion, which waits for the WAL of the remote, the archive and the other
 * members. The remote and the archive take their time to answer, and have no further WAL. */
#include "tests/sim/sim.h"

void site_promotion_fill_policy(struct sim *sim, int node);
void site_promotion_fill_view(struct sim *sim, int node); /* after view.pg */
void site_promotion_after_cycle(struct sim *sim, int node);
