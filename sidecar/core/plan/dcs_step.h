#pragma once
/*
 * The steps that write to etcd (core/plan/plan.h): the comparisons and writes of each one, and the
 * effect of its result on the lease and the plan. act/steps_dcs.c and the simulation send the
 * requests. Every call here may leave effects in the keeper.
 */
#include <stdint.h>

#include "base/err.h"
#include "sidecar/core/lease/keeper.h"
#include "sidecar/core/plan/await.h"
#include "sidecar/core/plan/txn.h"

struct dcs_step_input {
    const struct step *step;
    const struct view *view;
    const struct plan_memory *memory;
    const char *self;
    struct mono now;
    struct mono deadline;  /* of the step; MONO_NEVER: none */
    int64_t plan_revision; /* etcd's revision when the plan began; 0: not known */

    /* The current state of /initialize and /config, which may be newer than the view. */
    struct {
        const char *value; /* NULL: the key is absent */
        int64_t create_revision;
        int64_t lease;
    } initialize;
    bool config_exists;

    bool has_value;        /* WRITE_CONFIG, WRITE_HISTORY: the sender has a new value for the key */
    uint64_t data_id;      /* WRITE_DATA_ID: a random number */
    const char *wal_token; /* RELEASE_KEY: of the offer of unsent WAL; NULL: none */
};

/*
 * The caller sends `txn` if it has writes. It then revokes the lease or asks to leave /sync if the
 * flags below are set. A step with none of these is complete.
 */
struct dcs_step {
    enum step_kind kind;
    struct mono deadline;
    int64_t lease; /* the lease that the step acts under */
    struct txn txn;
    bool revokes; /* revoke `lease`, whatever the result of the transaction */
    /* publish nosync in the member key and wait until it is written (S5) */
    bool requests_sync_removal;
    struct lease_adoption adoption;
};

bool dcs_step_handles_kind(enum step_kind kind);
/* Builds the step. On ERR_REFUSED or ERR_CONFLICT, nothing must be sent. */
enum err_code dcs_step_begin(struct dcs_step *op, struct keeper *keeper,
                             const struct dcs_step_input *input, struct err *err);
/*
 * Reports that the transaction was applied at applied->revision. Returns ERR_CONFLICT if the lease
 * was lost meanwhile.
 */
enum err_code dcs_step_applied(const struct dcs_step *op, struct keeper *keeper,
                               struct plan_memory *memory, const struct lease_acquisition *applied,
                               struct err *err);
/* The transaction failed. ERR_TIMEOUT: it may have applied, which includes a step that is cancelled
 * while its transaction is under way. ERR_NOT_FOUND: the lease of a put is gone. */
void dcs_step_failed(const struct dcs_step *op, struct keeper *keeper, enum err_code code,
                     struct mono now);
/* Reports that the request to revoke the lease was sent. */
void dcs_step_revoke_sent(const struct dcs_step *op, struct keeper *keeper, struct mono now);
