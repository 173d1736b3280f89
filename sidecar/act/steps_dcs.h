#pragma once
/* Runs the plan steps that write to etcd. Each is one transaction, with the comparisons that
 * core/plan/plan.h lists. Failures are reported as follows (core/plan/step_op.h):
 *
 * ERR_CONFLICT  a comparison failed; the message names the difference, and the cache is updated
 * ERR_TIMEOUT   the reply was lost, so the write may have been applied; the cache is reloaded
 * ERR_REFUSED   the view rules the step out (no lease, not the owner of the leader key, ...)
 *
 * STEP_WRITE_SYNC sets memory->sync_mod_revision, which later steps of the plan compare.
 * STEP_WRITE_CONFIG sets memory->config_mod_revision, which STEP_ACQUIRE_KEY compares (L8); if it
 * is 0, the view's revision is used. */
#include "base/text.h"
#include "sidecar/act/lease_keeper.h"
#include "sidecar/act/publish.h"
#include "sidecar/core/plan/step_op.h"
#include "sidecar/observe/cluster.h"

struct steps_dcs;

/* Appends a key's value to `to`. Returns false if there is none; STEP_WRITE_HISTORY then completes
 * at once, and STEP_WRITE_CONFIG is refused. */
typedef bool steps_dcs_text_fn(void *arg, struct text *to);

struct steps_dcs_spec {
    struct loop *loop;
    struct etcd *etcd;
    struct cluster *cluster;
    struct lease_keeper *keeper;
    struct publish *publish;
    steps_dcs_text_fn *config;           /* the value of a missing /config, for STEP_WRITE_CONFIG */
    steps_dcs_text_fn *history;          /* the value of /history, for STEP_WRITE_HISTORY */
    const char *(*offer_wal)(void *arg); /* as wal_offer_open, for STEP_RELEASE_KEY */
    void *arg;
};

struct steps_dcs *steps_dcs_new(const struct steps_dcs_spec *spec);
/* Every step_op must have been freed before. */
struct steps_dcs *steps_dcs_free(struct steps_dcs *steps);

/* True for the plan steps that write to etcd, and for STEP_GUARD_DEADLINE. */
bool steps_dcs_handles(enum step_kind kind);
/* Starts the operation. Never NULL; failures come through `done`. */
struct step_op *steps_dcs_start(struct steps_dcs *steps, const struct step_call *call);

/* Records etcd's revision at the start of a plan. STEP_WRITE_SYNC then requires that the standbys'
 * data IDs have not changed since before their WAL senders were checked (S2). Without this call, it
 * compares the IDs in its own view. */
void steps_dcs_begin_plan(struct steps_dcs *steps);
