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

struct store_op *store_op_new(struct control_store *control, const struct api_order *request,
                              struct api_pending *pending)
{
    struct store_op *op = mem_struct(struct store_op);
    op->store = control;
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

static void op_free(struct store_op *op)
{
    struct store_op **link = &op->store->ops;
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

void store_op_end(struct store_op *op, int status, const char *text)
{
    api_pending_reply(op->pending, status, text);
    op_free(op);
}

void store_op_endf(struct store_op *op, int status, const char *format, ...)
{
    auto_text struct text text = text_new(LIMIT_LOG_LINE);
    va_list args;
    va_start(args, format);
    text_vaddf(&text, format, args);
    va_end(args);
    store_op_end(op, status, text_str(&text));
}

char *store_op_key(const struct store_op *op, const char *name)
{
    struct text text = text_new(LIMIT_PATH);
    text_add(&text, cluster_prefix(op->store->spec.cluster));
    text_add(&text, name);
    return text_take(&text);
}

char *store_op_member_key(const struct store_op *op)
{
    struct text text = text_new(LIMIT_PATH);
    text_addf(&text, KEY_MEMBERS "%s", op->candidate);
    return text_take(&text);
}

void store_changed(struct control_store *control)
{
    if (control->spec.changed != NULL)
        control->spec.changed(control->spec.arg);
}

void store_op_wrote(struct store_op *op, const char *name, const char *value, int64_t revision)
{
    struct cluster_key key = {
        .name = name, .value = value, .len = strlen(value), .mod_revision = revision
    };
    cluster_saw(op->store->spec.cluster, &key);
    store_changed(op->store);
}

struct control_store *control_store_new(const struct control_store_spec *spec)
{
    struct control_store *control = mem_struct(struct control_store);
    control->spec = *spec;
    control->overview = overview_new(&control->spec);
    return control;
}

struct control_store *control_store_free(struct control_store *control)
{
    if (control == NULL)
        return NULL;
    while (control->ops != NULL)
        op_free(control->ops);
    overview_free(control->overview);
    free(control);
    return NULL;
}

void control_store_set_config(struct control_store *control, const struct config *config,
                              const struct http_tls *tls)
{
    control->spec.config = config;
    control->spec.tls = tls;
}
