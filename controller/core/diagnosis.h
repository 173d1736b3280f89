#pragma once
/* Finds the problems that only the controller can see. No I/O. */
#include "controller/core/absence.h"

enum {
    DIAGNOSIS_ROUTING_MS = 15000,
    DIAGNOSIS_MAX = LIMIT_MEMBERS + 8,
};

struct diagnosis_input {
    const struct rollout_view *view;
    bool pods_known;
    bool routed;               /* the Service leads to the leader's pod alone */
    const char *watch_failure; /* NULL if all watches work */
    bool restore_skipped;      /* a restored release was reinstalled on its claims */
};

/* Start with a zeroed struct. */
struct diagnosis {
    struct absence {
        struct mono since;
        bool placed; /* its pod has a node */
    } data[LIMIT_MEMBERS], witness;
    struct mono unrouted_since;
    int deleted_claims; /* claims that were deleted while a member runs on them */
    bool old_image;     /* new pods could not read the upgraded data */
    size_t n;
    struct problem problems[DIAGNOSIS_MAX];
};

void diagnosis_update(struct diagnosis *diagnosis, const struct diagnosis_input *input);
