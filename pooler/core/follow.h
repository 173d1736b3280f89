#pragma once
/* Which member is the primary, and whether new transactions are held. Pure: the agent and the simulation
 * both run it (design part 6, P2). */
#include <stdbool.h>
#include <stddef.h>

#include "base/instant.h"
#include "cluster/pooler.h"

struct target {
    char member[LIMIT_NAME]; /* "": no primary has been seen */
    int64_t revision;        /* of its leader key */
    char host[LIMIT_URL];
    int port;
    char database[LIMIT_NAME]; /* for auth_query */
    bool verified_tls;         /* stays set, so that a forged report cannot turn verification off */
};

/* The last response of one member. */
struct sighting {
    struct mono at; /* 0: none, or its last request failed */
    struct pooler_report report;
    struct target server; /* revision is not used */
};

enum intent {
    INTENT_UNDECIDED, /* nothing is known since the start: leave PgBouncer as it is */
    INTENT_SERVE,
    INTENT_HOLD,
};

struct follow {
    struct target target;
    struct mono confirmed_at; /* when the target last reported as primary; 0: not to this process */
    enum intent intent;
    struct mono waiting_since; /* for a primary that serves; 0: there is one */
    bool timed_out;            /* that wait has reached its limit */
    int64_t pause;             /* the last request to pause, until a primary serves again */
};

enum target_change {
    TARGET_SAME,
    TARGET_READDRESSED, /* the same server by another address: its transactions may finish */
    TARGET_REPLACED,    /* transactions on the former one cannot finish (I1) */
};

/* `former`: what a running PgBouncer was configured with, or an empty target. */
struct follow follow_start(const struct target *former, struct mono now);
enum target_change follow_update(struct follow *follow, const struct sighting *sightings, size_t n,
                                 struct mono now, int64_t hold_timeout_ms);
/* The pause to acknowledge once no transaction is running; 0: none. */
int64_t follow_pause(const struct follow *follow);
