/* PATCH and PUT of /config. PATCH reads, merges, validates, and writes with compare-and-swap.
 * Unlike Patroni, both refuse invalid settings with status 400, instead of storing values that
 * every member would ignore.
 *
 * The controller makes its PATCH conditional on the revision of pgvigil/values, which it raises to
 * revoke a request. etcd checks that condition, so it holds however long this process is delayed. */

#include "base/clean.h"
#include "cluster/keys.h"
#include "control_dcs_internal.h"
#include "etcd/kv.h"
#include "settings/repair.h"
#include "settings/settings.h"
#include "settings/slots.h"
#include "json/json.h"

#define CONFLICT "the configuration was modified concurrently; retry the request"

/* How long a PATCH waits for the leader to create /config. */
enum { FIRST_CONFIG_WAIT_MS = 3000 };

static void reply_with_config(struct dcs_op *op)
{
    auto_text struct text text = text_new(LIMIT_HTTP_BODY);
    json_write_python(&text, op->value);
    dcs_op_end(op, 200, text_str(&text));
}

/* Validates the new value. On failure it ends the operation and returns false. `before` is NULL for
 * a PUT. */
static bool validate_new_config(struct dcs_op *op, const json_t *before)
{
    struct err err;
    if (slot_settings_check(op->value, op->body, &err) != ERR_OK ||
        settings_check_change(before, op->value, op->dcs->spec.config, NULL, &err) != ERR_OK) {
        dcs_op_end(op, 400, err.text);
        return false;
    }
    return true;
}

static void on_config_written(struct dcs_op *op, const struct etcd_outcome *outcome, bool applied)
{
    int status = op->kind == API_CONFIG_PUT ? 502 : 503;
    if (applied)
        reply_with_config(op);
    else if (outcome->code == ERR_OK)
        dcs_op_end(op, 409, CONFLICT);
    else if (outcome->code == ERR_TIMEOUT)
        dcs_op_endf(op, status, "the write may have happened: %s", outcome->error);
    else
        dcs_op_endf(op, status, "cannot write config: %s", outcome->error);
}

/* Writes the new /config. `old` is the key that a PATCH has read, or NULL for a PUT. */
static void write_config(struct dcs_op *op, const struct etcd_kv *old)
{
    auto_text struct text value = text_new(LIMIT_HTTP_BODY);
    json_write(&value, op->value);
    if (old != NULL && value.len > LIMIT_FILE && value.len > old->value_len)
        dcs_op_endf(op, 400, "config: it would exceed %d bytes; remove entries first", LIMIT_FILE);
    else
        dcs_op_write(op, KEY_CONFIG, text_str(&value),
                     old != NULL ? old->mod_revision : ANY_REVISION, on_config_written);
}

/* Schedules another read of /config, or replies 503. A new cluster's leader accepts connections
 * shortly before it writes that key. */
static void retry_until_config_exists(struct dcs_op *op)
{
    bool has_leader = cluster_value(op->dcs->spec.cluster, KEY_LEADER) != NULL;
    if (has_leader && mono_before(loop_now(op->dcs->spec.loop), op->until))
        source_arm_in(op->timer, POLL_MS);
    else
        dcs_op_end(op, 503,
                   "the config key does not exist in etcd; retry when the cluster has a leader "
                   "that has finished its bootstrap");
}

static void on_config_read(void *arg, const struct etcd_range_result *result)
{
    struct dcs_op *op = arg;
    struct err err;
    if (result->outcome.code != ERR_OK) {
        dcs_op_endf(op, 503, "cannot read config: %s", result->outcome.error);
        return;
    }
    if (result->n_kvs == 0) {
        retry_until_config_exists(op);
        return;
    }
    const struct etcd_kv *kv = &result->kvs[0];
    if (op->config_revision != ANY_REVISION && op->config_revision != kv->mod_revision) {
        dcs_op_end(op, 409, CONFLICT);
        return;
    }
    auto_json json_t *base = NULL;
    if (settings_parse(kv->value, kv->value_len, &base, &err) != ERR_OK || !json_is_object(base)) {
        dcs_op_endf(op, 503, "%s; replace it with PUT /config",
                    base == NULL ? err.text : "config: not a JSON object");
        return;
    }
    bool changed;
    op->value = settings_patch(base, op->body, &changed);
    if (!changed)
        reply_with_config(op);
    else if (validate_new_config(op, base))
        write_config(op, kv);
}

static void read_config(void *arg)
{
    struct dcs_op *op = arg;
    auto_free char *key = cluster_full_key(op->dcs->spec.cluster, KEY_CONFIG);
    struct etcd_range range = { .key = key };
    etcd_call_free(op->call);
    op->call = etcd_range(op->dcs->spec.etcd, &range, DCS_OP_OPTIONS, on_config_read, op);
}

void control_config_patch(void *arg, const struct api_control_request *request,
                          struct api_pending *pending)
{
    struct dcs_op *op = dcs_op_new(arg, request, pending);
    op->values_revision = request->values_revision;
    op->config_revision = request->config_revision;
    op->until = mono_add(loop_now(op->dcs->spec.loop), FIRST_CONFIG_WAIT_MS);
    op->timer = loop_timer(op->dcs->spec.loop, read_config, op);
    read_config(op);
}

void control_config_put(void *arg, const struct api_control_request *request,
                        struct api_pending *pending)
{
    struct dcs_op *op = dcs_op_new(arg, request, pending);
    op->value = json_incref(op->body);
    if (validate_new_config(op, NULL))
        write_config(op, NULL);
}
