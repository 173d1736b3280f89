#pragma once
/* Decides which member is the primary and whether new transactions are held (P2). Does no I/O, so
 * both the agent and the simulation run it. */
#include <stddef.h>

#include "base/instant.h"
#include "cluster/pooler.h"

struct target {
    char member[LIMIT_NAME]; /* "": no primary has been seen */
    int64_t revision;        /* create_revision of its leader key */
    char host[LIMIT_URL];
    int port;
    char database[LIMIT_NAME]; /* for auth_query */
    bool verified_tls;         /* verify the server's TLS; never cleared, even by a forged report */
    int major;                 /* of PostgreSQL; 0: not known */
    bool require_client_tls;   /* that setting is in effect */
    bool track_parameters;     /* the setting pooler_track_parameters */
};

/* The last response of one member. */
struct member_report {
    struct mono at; /* when it arrived; 0 if there is none or the last request failed */
    struct pooler_report report;
    struct target server; /* its PostgreSQL address; `revision` is not used */
};

enum intent {
    INTENT_UNDECIDED, /* nothing is known since the start: leave PgBouncer as it is */
    INTENT_SERVE,
    INTENT_HOLD,
};

struct follow {
    struct target target;
    /* When the target last reported as primary; 0 if never seen by this process. */
    struct mono confirmed_at;
    enum intent intent;
    struct mono waiting_since; /* start of the wait for a serving primary; 0 if not waiting */
    bool timed_out;            /* the wait has exceeded hold_timeout */
    int64_t pause;     /* ID of the primary's last pause request; 0 once a primary serves again */
    int64_t reconnect; /* as in the primary's last report */
    int64_t share;     /* the last that a primary reported; 0: none yet */
    int64_t restore;   /* the highest that a leader has reported */
    unsigned
        restores; /* how often it rose. Clients from before must not go on in the restored past. */
};

enum target_change {
    TARGET_SAME,
    TARGET_READDRESSED, /* same server at another address; transactions may finish */
    TARGET_REPLACED,    /* a new primary; old transactions cannot commit (I1) */
};

/* Returns the initial state. `former` is the server of an already running PgBouncer, or empty. */
struct follow follow_initial_state(const struct target *former, struct mono now);
enum target_change follow_apply_member_reports(struct follow *follow,
                                               const struct member_report *sightings, size_t n,
                                               struct mono now, int64_t hold_timeout_ms);
/* Returns the primary's pause request to acknowledge once no transaction is running, or 0. */
int64_t follow_pause_to_acknowledge(const struct follow *follow);
