#pragma once
/*
 * The steps that write to etcd (core/plan.h): the comparisons and writes of each one, and the
 * effect of its result on the lease and the plan. act/steps_dcs.c and the simulation send the
 * requests. Every call here may leave effects in the keeper.
 */
#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"
#include "sidecar/core/await.h"
#include "sidecar/core/keeper.h"
#include "sidecar/core/txn.h"

struct store_step_input {
    const struct step *step;
    const struct view *view;
    const struct plan_memory *memory;
    const char *self;
    struct mono now;
    struct mono deadline;  /* of the step; MONO_NEVER: none */
    int64_t plan_revision; /* etcd's revision when the plan began; 0: not known */

    /* These may be newer than the view. */
    struct {
        const char *value; /* NULL: the key is absent */
        int64_t create_revision;
        int64_t lease;
    } initialize;
    bool config_exists;

    bool has_value;   /* WRITE_CONFIG, WRITE_HISTORY: the sender has a new value for the key */
    uint64_t data_id; /* WRITE_DATA_ID: a random number */
};

/*
 * The caller sends `txn` if it has writes. It then revokes the lease or asks to leave /sync if the
 * flags below are set. A step with none of these is complete.
 */
struct store_step {
    enum step_kind kind;
    struct mono deadline;
    int64_t lease; /* the lease that the step acts under */
    struct txn txn;
    bool revokes;  /* revoke `lease`, whatever the result of the transaction */
    bool asks_out; /* publish nosync in the member key and wait until it is written (S5) */
    struct lease_adoption adoption;
};

bool store_step_handles(enum step_kind kind);
/* Builds the step. On ERR_REFUSED or ERR_CONFLICT, nothing must be sent. */
enum err_code store_step_begin(struct store_step *op, struct keeper *keeper,
                               const struct store_step_input *input, struct err *err);
/*
 * Reports that the transaction was applied at applied->revision. Returns ERR_CONFLICT if the lease
 * was lost meanwhile.
 */
enum err_code store_step_applied(const struct store_step *op, struct keeper *keeper,
                                 struct plan_memory *memory, const struct lease_taken *applied,
                                 struct err *err);
/* The transaction failed. ERR_TIMEOUT: it may have applied, which includes a step that is cancelled
 * while its transaction is under way. ERR_NOT_FOUND: the lease of a put is gone. */
void store_step_failed(const struct store_step *op, struct keeper *keeper, enum err_code code,
                       struct mono now);
/* Reports that the request to revoke the lease was sent. */
void store_step_revoking(const struct store_step *op, struct keeper *keeper, struct mono now);
