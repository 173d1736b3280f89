/* Common code of the control requests that write to etcd: creating, tracking and ending
 * operations. */
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/mem.h"
#include "cluster/keys.h"
#include "control_dcs_internal.h"
#include "etcd/kv.h"
#include "sidecar/api/overview.h"
#include "json/json.h"

struct dcs_op *dcs_op_new(struct control_dcs *control, const struct api_control_request *request,
                          struct api_pending *pending)
{
    struct dcs_op *op = mem_struct(struct dcs_op);
    op->dcs = control;
    op->pending = pending;
    op->kind = request->kind;
    op->body = request->body != NULL ? json_deep_copy(request->body) : NULL;
    op->failover = request->failover;
    op->async = request->async;
    op->leader_revision = op->values_revision = ANY_REVISION;
    op->objections = text_new(LIMIT_LOG_LINE);
    text_copy(op->candidate, sizeof(op->candidate), request->member);
    text_copy(op->leader, sizeof(op->leader), request->leader);
    text_copy(op->schedule, sizeof(op->schedule), request->schedule);
    op->next = control->ops;
    control->ops = op;
    return op;
}

static void op_free(struct dcs_op *op)
{
    struct dcs_op **link = &op->dcs->ops;
    while (*link != op)
        link = &(*link)->next;
    *link = op->next;
    etcd_call_free(op->call);
    for (size_t i = 0; i < op->n_asked; i++)
        http_call_free(op->asked[i].call);
    leading_survey_free(op->survey);
    text_done(&op->objections);
    source_free(op->timer);
    json_decref(op->body);
    json_decref(op->value);
    free(op->write_value);
    free(op);
}

void dcs_op_end(struct dcs_op *op, int status, const char *text)
{
    api_pending_reply(op->pending, status, text);
    op_free(op);
}

void dcs_op_end_operation(struct dcs_op *op, const struct operation *record, int status,
                          const char *text)
{
    api_pending_reply_operation(op->pending, record, op->async, status, text);
    op_free(op);
}

void dcs_op_endf(struct dcs_op *op, int status, const char *format, ...)
{
    auto_text struct text text = text_new(LIMIT_LOG_LINE);
    va_list args;
    va_start(args, format);
    text_vaddf(&text, format, args);
    va_end(args);
    dcs_op_end(op, status, text_str(&text));
}

void control_dcs_notify_changed(struct control_dcs *control)
{
    if (control->spec.changed != NULL)
        control->spec.changed(control->spec.arg);
}

static void on_txn(void *arg, const struct etcd_txn_result *result)
{
    struct dcs_op *op = arg;
    bool applied = result->outcome.code == ERR_OK && result->succeeded;
    if (applied) {
        cluster_cache_write(op->dcs->spec.cluster, op->write_name, op->write_value,
                            result->outcome.header.revision, 0);
        control_dcs_notify_changed(op->dcs);
    }
    op->written(op, &result->outcome, applied);
}

void dcs_op_write(struct dcs_op *op, const char *name, const char *value, int64_t mod_revision,
                  dcs_op_written_fn *written)
{
    auto_free char *key = cluster_full_key(op->dcs->spec.cluster, name);
    auto_free char *leader = cluster_full_key(op->dcs->spec.cluster, KEY_LEADER);
    auto_free char *holder = cluster_full_key(op->dcs->spec.cluster, KEY_RELEASE);
    auto_free char *values = cluster_full_key(op->dcs->spec.cluster, KEY_VALUES);
    const struct etcd_put put = { .key = key, .value = value, .value_len = strlen(value) };
    struct etcd_call *former = op->call;
    op->write_name = name;
    free(op->write_value);
    op->write_value = mem_strdup(value);
    op->written = written;
    struct etcd_txn *txn = etcd_txn_new();
    if (mod_revision != ANY_REVISION)
        etcd_txn_compare(txn, key, ETCD_MOD_REVISION, ETCD_EQUAL, mod_revision);
    if (op->leader_revision != ANY_REVISION)
        etcd_txn_compare(txn, leader, ETCD_CREATE_REVISION, ETCD_EQUAL, op->leader_revision);
    if (op->leader_revision == 0) /* a leader may have come and gone */
        etcd_txn_compare(txn, holder, ETCD_MOD_REVISION, ETCD_EQUAL, op->holder_revision);
    if (op->values_revision != ANY_REVISION)
        etcd_txn_compare(txn, values, ETCD_MOD_REVISION, ETCD_EQUAL, op->values_revision);
    etcd_txn_put(txn, ETCD_THEN, &put);
    op->call = etcd_txn_send(op->dcs->spec.etcd, txn, DCS_OP_OPTIONS, on_txn, op);
    etcd_txn_free(txn);
    etcd_call_free(former);
}

struct control_dcs *control_dcs_new(const struct control_dcs_spec *spec)
{
    struct control_dcs *control = mem_struct(struct control_dcs);
    control->spec = *spec;
    control->overview = overview_new(&control->spec);
    return control;
}

struct control_dcs *control_dcs_free(struct control_dcs *control)
{
    if (control == NULL)
        return NULL;
    while (control->ops != NULL)
        op_free(control->ops);
    overview_free(control->overview);
    free(control);
    return NULL;
}

void control_dcs_set_config(struct control_dcs *control, const struct config *config,
                            const struct http_tls *tls)
{
    control->spec.config = config;
    control->spec.tls = tls;
}
