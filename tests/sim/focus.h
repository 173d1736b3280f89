#pragma once
/* Named mixes of faults. Each makes a situation frequent that the default mix brings about once in a
 * hundred thousand seeds. `pgvigil-sim --focus NAME` selects one; mutations.toml refers to them. */

#include "tests/sim/dcs_request.h"
#include "tests/sim/rng.h"

enum { FOCUS_FAULTS = 4 };

/* Moments at which a focus kills a sidecar. Afterwards only the guard can stop its PostgreSQL. */
enum moment {
    AFTER_ELECTION = 1 << 0,  /* the leader's renewal spanned two Raft terms */
    AFTER_ROUND = 1 << 1,     /* a failsafe round counted */
    AFTER_NAMING = 1 << 2,    /* /failsafe was written while promises may hold the lease */
    AFTER_PROMISE = 1 << 3,   /* the member acknowledged a primary; it is restarted at once */
    AFTER_UNMARKING = 1 << 4, /* the holder record no longer says that fencing is suspended */
};

struct focus {
    const char *name;
    const char *faults[FOCUS_FAULTS]; /* by name; most of a run's faults are of these */
    bool failsafe, sync_off, strict, upgrades, restores;
    bool paused;      /* only the paused round (paused.h) */
    bool quorum;      /* the run begins in quorum mode, with at least three data members */
    bool short_lease; /* in every run whose ttl allows one */
    bool alone;       /* no other fault happens, so nothing excuses a release by the grantor (N4) */
    bool wide;        /* five data members, three of them synchronous standbys */
    bool sites;       /* at least three data members, in two sites (cross_site.h) */
    int ttl_ms;       /* 0: drawn as usual */
    /* etcd never ends a lease early, so the rules must hold without the trace of renewals. */
    bool exact_expiry;
    unsigned kills; /* enum moment */
    /* The node of a killed sidecar is cut off soon after. */
    bool cuts_killed;
    /* A leader whose write the watches miss still reaches the members without etcd, for its rounds. */
    bool spares_non_voters;

    /* Some requests of one kind are delayed by least_ms to late_ms. */
    enum request_kind late;
    int late_purpose; /* REQ_TXN: FOR_RENEWAL, FOR_STEP(...) and so on */
    int late_permille;
    int least_ms, late_ms;
    /* After that delay a transaction is held back further, until its comparisons hold. That is the worst
     * moment for it to arrive. */
    bool holds;
    int late_answer_ms; /* replies in a failsafe round or about a short lease are delayed by up to this */
};

/* NULL: there is none of that name. */
const struct focus *focus_named(const char *name);
/* The kind of the next fault; -1: the default mix decides. */
int focus_draw_fault(const struct focus *focus, struct rng *rng);
/* How much longer this request is on its way; 0: the focus does not delay it. */
int64_t focus_late_us(const struct focus *focus, struct rng *rng, const struct request *request);
