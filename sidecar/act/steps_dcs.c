/* Sends the etcd requests that core/plan/dcs_step.h builds, and passes the results back to it. */
#include "sidecar/act/steps_dcs.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#include "base/clean.h"
#include "base/clock.h"
#include "base/mem.h"
#include "cluster/keys.h"
#include "etcd/lease.h"
#include "sidecar/act/dcs_txn.h"
#include "sidecar/core/plan/dcs_step.h"
#include "sidecar/core/rejoin/rejoin.h"

struct steps_dcs {
    struct steps_dcs_spec spec;
    int64_t plan_revision; /* etcd's revision when the plan began; 0: unknown */
};

struct dcs_step_op {
    struct step_op base;
    const struct steps_dcs_spec *spec;
    struct dcs_step step;
    struct plan_memory *memory;
    step_done_fn *done;
    void *arg;
    struct source *deferred;
    struct err err;      /* reported by `deferred` */
    struct dcs_txn *txn; /* sent and not answered */
    struct etcd_call *revoke;
};

bool steps_dcs_handles(enum step_kind kind)
{
    return dcs_step_handles_kind(kind);
}

/* --- results --- */

static void report_step_result(struct dcs_step_op *op, const struct err *err)
{
    op->done(op->arg, err->code, err->code == ERR_OK ? NULL : err); /* may free it */
}

/* Reports a result from the loop, because `done` must not run inside steps_dcs_start. */
static void on_deferred_result(void *arg)
{
    struct dcs_step_op *op = arg;
    report_step_result(op, &op->err);
}

/* Ends the step. A missing lease counts as revoked; after other errors the lease still expires. */
static void on_lease_revoked(void *arg, const struct etcd_lease_result *result)
{
    struct dcs_step_op *op = arg;
    enum err_code code = result->outcome.code;
    struct err err = { .code = ERR_OK };
    if (code != ERR_OK && code != ERR_NOT_FOUND)
        err_set(&err, code, "could not revoke the lease: %s", result->outcome.error);
    op->revoke = etcd_call_free(op->revoke);
    cluster_resync(op->spec->cluster);
    report_step_result(op, &err);
}

static void start_lease_revoke(struct dcs_step_op *op)
{
    struct mono now = clock_mono();
    int64_t left_ms = mono_diff(op->step.deadline, now);
    struct etcd_options options = { .timeout_ms = left_ms > 1 ? left_ms : 1, .endpoint = ETCD_ANY };
    op->revoke = etcd_lease_revoke(op->spec->etcd, op->step.lease, options, on_lease_revoked, op);
    dcs_step_revoke_sent(&op->step, lease_keeper_state(op->spec->keeper), now);
    lease_keeper_run_effects(op->spec->keeper);
}

static void handle_txn_failure(struct dcs_step_op *op, enum err_code code)
{
    if (code == ERR_TIMEOUT)
        cluster_resync(op->spec->cluster);
    dcs_step_failed(&op->step, lease_keeper_state(op->spec->keeper), code, clock_mono());
    lease_keeper_run_effects(op->spec->keeper);
}

static void handle_txn_success(struct dcs_step_op *op, int64_t revision, struct err *err)
{
    struct dcs_txn_reply reply = dcs_txn_reply(op->txn);
    struct lease_acquisition taken = { revision, clock_mono(), reply.term, reply.member_id };
    (void)dcs_step_applied(&op->step, lease_keeper_state(op->spec->keeper), op->memory, &taken,
                           err);
    lease_keeper_run_effects(op->spec->keeper);
}

static void on_txn(void *arg, enum err_code code, const struct err *err, int64_t revision)
{
    struct dcs_step_op *op = arg;
    struct err result = { .code = ERR_OK };
    if (code == ERR_OK) {
        handle_txn_success(op, revision, &result);
    } else {
        result = *err;
        handle_txn_failure(op, code);
    }
    op->txn = dcs_txn_free(op->txn); /* also frees `err` */
    if (op->step.revokes)
        start_lease_revoke(op);
    else
        report_step_result(op, &result);
}

/* --- start --- */

static void free_op(struct step_op *base)
{
    struct dcs_step_op *op = (struct dcs_step_op *)base;
    bool in_doubt = op->txn != NULL;
    if (op->step.requests_sync_removal)
        publish_on_member_key_written(op->spec->publish, NULL, NULL);
    dcs_txn_free(op->txn);
    etcd_call_free(op->revoke);
    source_free(op->deferred);
    if (in_doubt)
        handle_txn_failure(op, ERR_TIMEOUT);
    free(op);
}

/* Collects the step's inputs other than the view. `value` receives the text for a key whose value
 * the core does not build. */
static enum err_code gather_step_input(const struct steps_dcs_spec *spec,
                                       struct dcs_step_input *input, struct text *value,
                                       struct err *err)
{
    enum step_kind kind = input->step->kind;
    struct cluster_key key;
    if (cluster_get(spec->cluster, KEY_INITIALIZE, &key)) {
        input->initialize.value = key.value;
        input->initialize.create_revision = key.create_revision;
        input->initialize.lease = key.lease;
    }
    input->config_exists = cluster_value(spec->cluster, KEY_CONFIG) != NULL;
    if (kind == STEP_WRITE_CONFIG && !input->config_exists)
        input->has_value = spec->config(spec->arg, value) && !value->overflow;
    if (kind == STEP_WRITE_HISTORY)
        input->has_value = spec->history(spec->arg, value) && !value->overflow &&
                           !text_equal(cluster_value(spec->cluster, KEY_HISTORY), text_str(value));
    if (kind == STEP_RELEASE_KEY && rejoin_offers_wal(input->view))
        input->wal_token = spec->offer_wal(spec->arg);
    size_t size = sizeof(input->data_id);
    if (kind == STEP_WRITE_DATA_ID &&
        getrandom(&input->data_id, size, GRND_NONBLOCK) != (ssize_t)size)
        return err_errno(err, errno, "could not generate a data ID");
    return ERR_OK;
}

static void start_op(struct dcs_step_op *op, const char *value)
{
    const struct steps_dcs_spec *spec = op->spec;
    if (op->step.txn.n_writes > 0) {
        op->txn = dcs_txn_new(spec->loop, spec->etcd, spec->cluster);
        dcs_txn_add(op->txn, &op->step.txn, value);
        dcs_txn_send(op->txn, op->step.deadline, on_txn, op);
    } else if (op->step.revokes) {
        start_lease_revoke(op);
    } else if (op->step.requests_sync_removal) {
        publish_set_nosync(spec->publish, true);
        publish_on_member_key_written(spec->publish, on_deferred_result, op);
    } else {
        source_trigger(op->deferred);
    }
}

struct step_op *steps_dcs_start(struct steps_dcs *steps, const struct step_call *call)
{
    const struct steps_dcs_spec *spec = &steps->spec;
    struct dcs_step_op *op = mem_struct(struct dcs_step_op);
    op->base.free = free_op;
    op->spec = spec;
    op->memory = call->memory;
    op->done = call->done;
    op->arg = call->arg;
    op->deferred = loop_defer(spec->loop, on_deferred_result, op);
    struct dcs_step_input input = { .step = call->step,
                                    .view = call->view,
                                    .memory = call->memory,
                                    .self = cluster_self(spec->cluster),
                                    .now = clock_mono(),
                                    .deadline = call->deadline,
                                    .plan_revision = steps->plan_revision };
    auto_text struct text value = text_new(LIMIT_FILE);
    enum err_code code = gather_step_input(spec, &input, &value, &op->err);
    if (code == ERR_OK)
        code = dcs_step_begin(&op->step, lease_keeper_state(spec->keeper), &input, &op->err);
    lease_keeper_run_effects(spec->keeper);
    if (code == ERR_OK)
        start_op(op, text_str(&value));
    else
        source_trigger(op->deferred);
    return &op->base;
}

/* --- creation and destruction --- */

struct steps_dcs *steps_dcs_new(const struct steps_dcs_spec *spec)
{
    struct steps_dcs *steps = mem_struct(struct steps_dcs);
    steps->spec = *spec;
    return steps;
}

struct steps_dcs *steps_dcs_free(struct steps_dcs *steps)
{
    free(steps);
    return NULL;
}

void steps_dcs_begin_plan(struct steps_dcs *steps)
{
    steps->plan_revision = cluster_revision(steps->spec.cluster);
}
