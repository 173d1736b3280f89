#pragma once
/* What the parts of the simulation offer to each other: invariants, guard, faults. */
#include "base/halt.h"
#include "base/instant.h"
#include "guard/cookie.h"
#include "tests/sim/dcs.h"
#include "tests/sim/focus.h"

struct sim;
struct request;

/* check.c */
void check_broken(struct sim *sim, const char *invariant, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
void check_key(struct sim *sim); /* the leader key has changed */
void check_taken(struct sim *sim, const struct request *request);
void check_writable(struct sim *sim, int node);  /* Postgres has begun to accept writes */
void check_continued(struct sim *sim, int node); /* after a halt */
void check_released_as_lost(struct sim *sim);
void check_replaced(struct sim *sim, int node);
void check_leader_lived(struct sim *sim, int node);
void check_promoting(struct sim *sim, int node);
bool check_acked(struct sim *sim, int node, lsn_t lsn); /* false: it is not counted */
void check_sync(struct sim *sim);                       /* /sync or somebody's WAL has changed */
void check_new_timeline(struct sim *sim, int branch);
void check_published(struct sim *sim); /* pgvigil/confirmed was written */
void check_thawed(struct sim *sim, int host);
bool check_is_thawing(const struct sim *sim, int node); /* the exception of I1 */
bool check_keeps_commits(const struct sim *sim); /* no acknowledged commit may have been lost */
void check_tick(struct sim *sim);
void check_demoted(struct sim *sim, int node); /* since its lease runs out */
void check_stopped(struct sim *sim, int node); /* the grace of its stop is over */
void check_forgive(struct sim *sim, int node); /* a person accepted what this node lacks */

/* guard.c */
bool guard_has_child(const struct sim *sim, int node);
void guard_offer(struct sim *sim, int node, struct mono at, struct guard_cookie cookie,
                 struct guard_halt halt);
void guard_arm(struct sim *sim, int node);
/* Halts or continues PostgreSQL, as the short deadline demands. Returns true if it did either. */
bool guard_enforce_halt(struct sim *sim, int node);
void guard_tree_gone(struct sim *sim, int node);
void guard_connect(struct sim *sim, int node);
void guard_tell(struct sim *sim, int node);
void guard_heard(struct sim *sim, int node);
void guard_left(struct sim *sim, int node); /* its sidecar has ended */
void guard_stop(struct sim *sim, int node, int64_t grace_ms);
/* Another guard begins on this PGDATA while the former one's tree runs; and the former one's end. */
void guard_second(struct sim *sim, int node);
void guard_former_killed(struct sim *sim, int node);

/* stall.c: after the rest of the view is filled. */
void stall_observe(struct sim *sim, int node);

/* faults.c */
void faults_plan(struct sim *sim);
const char *fault_name(int fault);
/* faults_host.c: kills the sidecar if the focus names this moment. */
void fault_moment(struct sim *sim, int node, enum moment moment);
