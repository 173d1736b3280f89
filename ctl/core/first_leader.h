#pragma once
/* Chooses the first leader of a copied cluster (E7). Volumes are copied at different moments, so
 * neither the former roles nor /sync show which has the most WAL. Each member replays its WAL to the
 * end, and cannot become leader until it is accepted (S6). */
#include <stddef.h>
#include <stdint.h>

#include "cluster/lsn.h"

/* A data member of the original cluster or of the copy. */
struct copied_member {
    const char *name;
    bool dead;           /* an administrator goes on without it */
    bool former_primary; /* it has the logical slots */
    bool registered;     /* otherwise nothing more is known */
    bool empty, nofailover;
    bool detached, accepted, leads;
    bool replayed; /* to the end, so the position is known */
    uint32_t timeline;
    lsn_t wal_end;
};

enum first_leader_step {
    FIRST_LEADER_UNREGISTERED, /* this member may have the newest data */
    FIRST_LEADER_REPLAYING,
    FIRST_LEADER_NO_DATA, /* without a member */
    FIRST_LEADER_NOFAILOVER,
    FIRST_LEADER_ACCEPT,
    FIRST_LEADER_PROMOTING,
    FIRST_LEADER_JOIN, /* accept this member too */
    FIRST_LEADER_DONE,
};

struct first_leader {
    enum first_leader_step step;
    const char *member;
};

struct first_leader first_leader_decide(const struct copied_member *members, size_t n);
