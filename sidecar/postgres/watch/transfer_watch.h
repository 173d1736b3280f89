#pragma once
/* Raises transfer-stalled while a clone or a rewind makes no progress. It interrupts nothing. */
#include "sidecar/postgres/upkeep.h"

struct transfer_watch {
    struct upkeep upkeep;
    struct pg_activity *activity;
    uint64_t bytes; /* the size of the data directory at the last measurement */
};

void transfer_watch_update(struct transfer_watch *watch, struct mono now);
