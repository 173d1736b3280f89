#pragma once
/* The pooler's /readiness, /liveness and /metrics endpoints. */
#include "base/text.h"
#include "pooler/bouncer.h"
#include "pooler/members.h"

struct hold_totals {
    uint64_t count, timeouts;
    int64_t ms;
};

struct pooler_status {
    const struct pooler_config *config;
    const struct follow *follow;
    struct bouncer_status bouncer;
    struct members_status members;
    struct hold_totals holds;
    bool registered; /* registered with the primary */
    bool config_rejected;
    bool login_failing;
    bool stopping;
};

/* Writes the body and returns the HTTP status. */
int status_handle_request(const struct pooler_status *status, const char *path, struct text *to);
