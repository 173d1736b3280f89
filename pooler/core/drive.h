#pragma once
/* Chooses the next command for PgBouncer's admin console from the desired and the known state. Does
 * no I/O.
 *
 * PAUSE returns only when no transaction is running, so it has a connection of its own. The other
 * commands run one at a time on a second connection. */

#include "base/instant.h"
#include "pooler/core/follow.h"

enum {
    DRIVE_LOGIN_WAIT_MS = 250, /* a planned PAUSE or RELOAD waits this long for logins to finish */
    DRIVE_URGENT_POLL_MS = 2,  /* interval of SHOW POOLS during a wait for logins or draining */
    DRIVE_IDLE_POLL_MS = 250,  /* many tenants can fill max_connections within a second or two */
};

enum command {
    COMMAND_NONE,
    COMMAND_COUNT, /* SHOW POOLS */
    COMMAND_PAUSE,
    COMMAND_EVICT, /* disconnects the clients that have a server connection */
    COMMAND_RELOAD,
    COMMAND_SET, /* of the adapted setting number `unsent` */
    COMMAND_RECONNECT,
    COMMAND_RESUME,
};

enum pause_state {
    PAUSE_UNKNOWN, /* the console has just been connected */
    PAUSE_OFF,
    PAUSE_SENT,     /* PgBouncer may not have read the command yet */
    PAUSE_DRAINING, /* transactions may be running */
    PAUSE_DRAINED,
};

struct drive {
    /* Set by the caller: */
    enum intent intent;
    bool planned;         /* planned stop: the primary still runs, and waits for us to pause */
    bool reload;          /* the configuration has changed */
    size_t unsent;        /* adapted settings that PgBouncer has yet to get */
    bool reconnect;       /* renew the server connections */
    bool evict;           /* disconnect clients whose transactions run on a former primary */
    bool pause_in_flight; /* a PAUSE has not returned */

    enum pause_state pause;
    struct mono counted_at;
    bool counted_after_pause;     /* the pending SHOW POOLS was sent after the PAUSE */
    bool no_logins;               /* at counted_at, no server connection was being opened */
    struct mono login_wait_since; /* start of the wait for logins; 0 if not waiting */
};

/* Returns the next command to send. Call only while no command other than a PAUSE is under way.
 * With COMMAND_NONE, `ret_next_call_at` is when to ask again if nothing happens. */
enum command drive_next_command(struct drive *drive, struct mono now,
                                struct mono *ret_next_call_at);

void drive_on_pool_counts(struct drive *drive, int64_t active, int64_t logging_in, struct mono now);
/* Takes in the result of PAUSE, which fails if PgBouncer was already paused. */
void drive_on_pause_result(struct drive *drive, bool succeeded);
/* Forgets PgBouncer's pause state and schedules a RELOAD, after the console connection is lost. */
void drive_on_connection_lost(struct drive *drive);
