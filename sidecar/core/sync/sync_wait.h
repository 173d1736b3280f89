#pragma once
/* Measures for how long commits have waited for a synchronous standby. PostgreSQL does not record
 * when a wait began, and under load some commit is always waiting. */
#include "sidecar/core/view/view.h"

struct sync_wait {
    struct mono since; /* 0: no commit waits */
    lsn_t position;    /* the primary's at that time */
};

/* Call with each probe result. Returns the age of the wait in milliseconds. */
int64_t sync_wait_update(struct sync_wait *wait, const struct pg_view *pg, struct mono now);
