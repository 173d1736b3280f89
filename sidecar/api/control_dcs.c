/* Common code of the control requests that write to etcd: creating, tracking and ending
 * operations. */
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/mem.h"
#include "cluster/keys.h"
#include "control_dcs_internal.h"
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
    op->failed_at = MONO_NEVER;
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
        http_call_free(op->asked[i]);
    source_free(op->timer);
    json_decref(op->body);
    json_decref(op->value);
    free(op);
}

void dcs_op_end(struct dcs_op *op, int status, const char *text)
{
    api_pending_reply(op->pending, status, text);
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

char *dcs_op_key(const struct dcs_op *op, const char *name)
{
    struct text text = text_new(LIMIT_PATH);
    text_add(&text, cluster_prefix(op->dcs->spec.cluster));
    text_add(&text, name);
    return text_take(&text);
}

char *dcs_op_member_key(const struct dcs_op *op)
{
    struct text text = text_new(LIMIT_PATH);
    text_addf(&text, KEY_MEMBERS "%s", op->candidate);
    return text_take(&text);
}

void control_dcs_notify_changed(struct control_dcs *control)
{
    if (control->spec.changed != NULL)
        control->spec.changed(control->spec.arg);
}

void dcs_op_record_write(struct dcs_op *op, const char *name, const char *value, int64_t revision)
{
    struct cluster_key key = {
        .name = name, .value = value, .len = strlen(value), .mod_revision = revision
    };
    cluster_cache_key(op->dcs->spec.cluster, &key);
    control_dcs_notify_changed(op->dcs);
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
