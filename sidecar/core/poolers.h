#pragma once
/* Tracks which connection poolers are registered with this member and which have paused, and builds
 * the report that they receive. Poolers can only delay a planned stop, and only until the deadline
 * of STEP_PAUSE_POOLERS (P1). */
#include <stdbool.h>
#include <stddef.h>

#include "cluster/pooler.h"
#include "sidecar/core/run.h"
#include "sidecar/core/view.h"

struct pooler_entry {
    char name[LIMIT_URL];
    struct mono polled_at;
    int64_t paused; /* the last pause that it acknowledged; 0: none */
};

struct pooler_roster {
    size_t n;
    struct pooler_entry entries[LIMIT_POOLERS];
};

/* Registers a pooler or renews its registration. A `paused` of 0 keeps an earlier acknowledgement,
 * because polls can arrive out of order. Returns false if the roster is full. */
bool poolers_register(struct pooler_roster *roster, const char *name, int64_t paused,
                      struct mono now);
void poolers_remove(struct pooler_roster *roster, const char *name);
/* Drops expired registrations and summarizes the others. */
struct poolers_view poolers_expire_and_summarize(struct pooler_roster *roster, struct mono now);

struct pooler_report poolers_build_report(const struct view *view, const struct run *run);
