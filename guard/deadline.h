#pragma once
/* The fencing deadline (L3, L7, L8). This module reads no clock and does no I/O, so the guard and
 * the simulation run the same code.
 *
 * The deadline is the instant at which the guard kills its child: the end of the lease, less a
 * safety margin. A cookie names that lease and the leader key. The deadline applies to one child
 * and only moves forward. It is removed only when the child's whole process tree is gone, or by a
 * suspension (L8). If it passes while a child exists, that is final until the tree is gone. Every
 * function that takes `now` checks for expiry first, so a delayed message cannot revive an expired
 * deadline. */

#include "base/halt.h"
#include "base/instant.h"
#include "guard/cookie.h"

struct deadline {
    bool child;             /* the child or one of its descendants may be running */
    bool is_set;            /* a deadline is set, and `at` is valid */
    bool fencing_suspended; /* the child runs without a deadline until a new one is set (L8) */
    bool passed;            /* expired with a child running; its tree must be killed */
    bool cookie_presented;  /* the connected sidecar has presented `cookie` (L7) */
    struct mono at;
    struct guard_cookie cookie;
    struct guard_halt halt;
};

#define DEADLINE_VERDICTS(X)                                                                       \
    X(OK, "ok")                                                                                    \
    X(PASSED, "the deadline has passed")                                                           \
    X(FOREIGN, "the child runs under another lease, which this sidecar has not claimed")           \
    X(NO_COOKIE, "no lease was specified")                                                         \
    X(NOT_LIVE, "the lease has no unexpired deadline")                                             \
    X(CHILD_RUNS, "the child or one of its descendants is still running")

#define DEADLINE_ENUM(name, text) DEADLINE_##name,
enum deadline_verdict { DEADLINE_VERDICTS(DEADLINE_ENUM) DEADLINE_MAX };
#undef DEADLINE_ENUM

const char *deadline_verdict_text(enum deadline_verdict verdict);

/* Call on every wake-up, before any message is read (L3). Returns true if the child's tree must be
 * killed. Without a child, an expired deadline is simply cleared. */
bool deadline_check_expiry(struct deadline *deadline, struct mono now);

/* Moves the deadline to `at` unless that is earlier, and ends a suspension. While a child runs
 * under a cookie, a different cookie is accepted only during a suspension or from a sidecar that
 * has presented the current one, which shows that it reacquired the leader key itself. */
enum deadline_verdict deadline_extend(struct deadline *deadline, struct mono now, struct mono at,
                                      struct guard_cookie cookie);

/* Replaces the short deadline (N2). Call it after deadline_extend has accepted the same request.
 * Unlike the fencing deadline, this one can be moved or removed after it has passed. */
void deadline_set_halt(struct deadline *deadline, struct guard_halt halt);
/* Must the child's tree be halted now? */
bool deadline_halts(const struct deadline *deadline, struct mono now);

/* Suspends both deadlines (L8), or just clears them if there is no child. `cookie` replaces the child's
 * cookie on the same conditions as in deadline_extend, because the leader key may have been
 * reacquired. An all-zero cookie leaves the current one in place. */
enum deadline_verdict deadline_suspend(struct deadline *deadline, struct mono now,
                                       struct guard_cookie cookie);

/* Call before starting a child; DEADLINE_OK records it as running. A primary, and any child that is
 * started with a cookie, needs an unexpired deadline for that cookie. For a standby without a
 * cookie any earlier deadline is dropped, so a new one must be set before it is promoted. */
enum deadline_verdict deadline_admit_start(struct deadline *deadline, struct mono now, bool primary,
                                           struct guard_cookie cookie);

/* Call when the child and all its descendants are gone (G1). */
void deadline_on_child_gone(struct deadline *deadline);

/* Call when the sidecar connection changes. A new sidecar must present the current cookie before it
 * may replace it (L7). */
void deadline_on_sidecar_change(struct deadline *deadline);

/* Returns when deadline_check_expiry is next due, or MONO_NEVER if no deadline is set. */
struct mono deadline_next_wakeup(const struct deadline *deadline);
/* Returns when deadline_halts becomes true, or MONO_NEVER. */
struct mono deadline_halt_at(const struct deadline *deadline);
