#pragma once
/* Tracks which connection poolers are registered with this member and which have paused, and builds
 * the report that they receive. Poolers can only delay a planned stop, and only until the deadline
 * of STEP_PAUSE_POOLERS (P1). */
#include <stddef.h>

#include "cluster/pooler.h"
#include "sidecar/core/run.h"
#include "sidecar/core/view/view.h"

struct pooler_entry {
    char name[LIMIT_URL];
    struct mono polled_at;
    int64_t paused;      /* the last pause that it acknowledged; 0: none */
    int64_t reconnected; /* likewise, for a request to reconnect */
    char address[LIMIT_NAME];
    int64_t port; /* for clients; 0: not known */
    struct pooler_risks risks;
};

struct pooler_roster {
    size_t n;
    struct pooler_entry entries[LIMIT_POOLERS];
};

/* Registers a pooler or renews its registration. A `paused` of 0 keeps an earlier acknowledgement,
 * because polls can arrive out of order. Returns NULL if the roster is full. */
struct pooler_entry *poolers_register(struct pooler_roster *roster, const char *name,
                                      int64_t paused, struct mono now);
void poolers_remove(struct pooler_roster *roster, const char *name);
/* Drops expired registrations and summarizes the others. */
struct poolers_view poolers_expire_and_summarize(struct pooler_roster *roster, struct mono now);

/* Each pooler's part of the `connections` that ordinary roles can open; 0 if those are not known. */
int64_t poolers_share(const struct pooler_roster *roster, int64_t connections);

struct pooler_report poolers_build_report(const struct view *view, const struct run *run);
