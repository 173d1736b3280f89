#pragma once
/* Decides the next step of a guard that was told to stop (G2). No I/O.
 *
 * The guard waits for the sidecar to complete the handover. If no sidecar has been connected for 2
 * s, or only min(10 s, half) of the grace period remains, it requests a fast shutdown itself, and
 * kills the child before the grace period ends. etcd's guard waits until PostgreSQL has been handed
 * over, or stops at once if no sidecar is connected. */

#include "base/instant.h"

enum { STOP_NO_SIDECAR_MS = 2000, STOP_RESERVE_MS = 10000, STOP_KILL_MS = 1000 };

struct stop {
    bool requested;
    bool handed_over;    /* the sidecar has reported that the handover is complete */
    struct mono fast_at; /* when the guard requests a fast shutdown without the sidecar */
    struct mono kill_at; /* when the guard kills the child */
};

struct stop_facts {
    struct mono now;
    bool connected; /* a sidecar is connected */
    /* when the last sidecar disconnected; valid while none is connected */
    struct mono disconnected_at;
    bool child; /* the child or one of its descendants may be running */
    bool etcd;  /* the child is etcd (--no-deadline) */
};

enum stop_step { STOP_WAIT, STOP_FAST, STOP_KILL, STOP_EXIT };

/* Starts the grace period. Later calls have no effect. */
void stop_request(struct stop *stop, struct mono now, int64_t grace_ms);

/* Returns the step that is due at facts->now, repeatedly until it has taken effect. */
enum stop_step stop_step(const struct stop *stop, const struct stop_facts *facts);

/* Returns when the result of stop_step can next change without an event, or MONO_NEVER. */
struct mono stop_next_wakeup(const struct stop *stop, const struct stop_facts *facts);
