#pragma once
/* The leader's side of the short lease (N1, N3, N5). It is a part of the keeper (core/lease/keeper.h),
 * which sends `halt` to the guard with every deadline. After each event, the caller carries out
 * short_lease_take_effects. The callers are act/short_round.c and the simulation.
 *
 * The timer fires eight times in a lease's length. Without a short lease, each request asks the standby
 * for its process, which also shows whether it answers in time. */
#include <stdint.h>

#include "base/halt.h"
#include "cluster/short_request.h"
#include "sidecar/core/plan/txn.h"
#include "sidecar/core/view/view.h"

enum { SHORT_QUIET_MAX_MS = 300000 }; /* the longest wait before the next short lease (N5) */

/* They are fixed for one short lease. */
struct short_terms {
    char grantor[LIMIT_NAME]; /* "": no short lease applies */
    int64_t length_ms, margin_ms;
};

struct short_effects {
    bool send_deadline; /* `halt` has changed */
    /* Send `request` to the grantor in place of any earlier one, then call short_lease_on_reply. */
    bool ask;
    bool rewrite; /* send short_lease_rewrite_txn to each etcd endpoint that has none under way */
    bool arm;     /* call short_lease_on_timer at `timer`, which replaces any time set before */
    struct mono timer;
};

struct short_lease {
    struct short_terms terms, wanted;
    int64_t seen;     /* the holder record's revision in the last cycle, whoever wrote it */
    int64_t record;   /* the revision for a short lease that begins now; 0: none may begin */
    int64_t lease_id; /* in the holder record of halt.revision, or else of `record` */
    int64_t spent;    /* the revision of the last short lease, which no other may have */
    int64_t process;  /* the grantor's; 0: not known */

    struct guard_halt halt;
    bool acknowledged; /* the guard has the deadline, so requests may be sent (N2) */
    bool granted;      /* at least once */
    bool abandoned;    /* a grant was late or refused, so the record must be rewritten */
    struct mono began_at, granted_at; /* when the last granted request was sent */

    bool asking; /* `request` awaits its reply */
    struct short_request request;
    struct mono asked_at;

    int64_t quiet_ms;         /* the next short lease needs timely replies for so long (N5) */
    struct mono timely_since; /* 0: the last request got none */
    struct short_effects effects;
};

struct short_effects short_lease_take_effects(struct short_lease *lease);

/* Call it in every cycle. Without `etcd_writable`, no short lease applies, because the leader could not
 * end it if the grantor were lost. */
void short_lease_observe(struct short_lease *lease, const struct view *view, bool etcd_writable);
void short_lease_on_timer(struct short_lease *lease, struct mono now);

enum short_answer { SHORT_SILENT, SHORT_REFUSED, SHORT_AGREED };
/* `process` is that of the sidecar that agreed. */
void short_lease_on_reply(struct short_lease *lease, enum short_answer answer, int64_t process,
                          struct mono now);
/* This process has just written the holder record, by acquiring or adopting the leader key (N3). */
void short_lease_on_own_record(struct short_lease *lease);

/* Returns how long a request, or a rewrite on one endpoint, may take. */
int64_t short_lease_timeout_ms(const struct short_lease *lease);
/* Builds the transaction that gives the holder record a new revision. */
void short_lease_rewrite_txn(const struct short_lease *lease, const struct lease *own,
                             struct txn *txn);
/* Returns the length of a granted short lease, or 0. An abandoned one binds until it is returned or
 * the record is rewritten. */
int64_t short_lease_in_force_ms(const struct short_lease *lease);
/* Has the short deadline passed, so that another member may lead although the lease in etcd lasts? */
bool short_lease_has_lapsed(const struct short_lease *lease, struct mono now);
