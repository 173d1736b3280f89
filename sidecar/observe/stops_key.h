#pragma once
/* Reads pgvigil/stops for core/operations/stop_delay.h. */
#include "sidecar/core/operations/stop_delay.h"
#include "sidecar/observe/cluster.h"

/* Returns true while a member that was told to stop must keep running. `serving` is false if it
 * has nothing left to keep running. */
bool stops_key_delays_stop(const struct cluster *cluster, struct stop_delay *delay, bool serving,
                           struct mono now);
