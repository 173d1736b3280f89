/* PATCH and PUT of /config. PATCH reads, merges, validates, and writes with compare-and-swap.
 * Unlike Patroni, both refuse invalid settings with status 400, instead of storing values that
 * every member would ignore. */
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "cluster/keys.h"
#include "control_dcs_internal.h"
#include "etcd/kv.h"
#include "settings/repair.h"
#include "settings/settings.h"
#include "settings/slots.h"
#include "json/json.h"

/* How long a PATCH waits for the leader to create /config. */
enum { FIRST_CONFIG_WAIT_MS = 3000 };

static char *to_compact_json(const json_t *json)
{
    struct text text = text_new(LIMIT_HTTP_BODY);
    json_write(&text, json);
    return text_take(&text);
}

static void end_with_value(struct dcs_op *op)
{
    auto_text struct text text = text_new(LIMIT_HTTP_BODY);
    json_write_python(&text, op->value);
    dcs_op_end(op, 200, text_str(&text));
}

/* Validates the new value. On failure it ends the operation and returns false. `before` is NULL for
 * a PUT. */
static bool check_value(struct dcs_op *op, const json_t *before)
{
    struct err err;
    if (slot_settings_check(op->value, op->body, &err) != ERR_OK ||
        settings_check_change(before, op->value, op->dcs->spec.config, NULL, &err) != ERR_OK) {
        dcs_op_end(op, 400, err.text);
        return false;
    }
    return true;
}

static void end_with_outcome(struct dcs_op *op, int status, const struct etcd_outcome *outcome)
{
    if (outcome->code == ERR_TIMEOUT)
        dcs_op_endf(op, status, "the write may have happened: %s", outcome->error);
    else
        dcs_op_endf(op, status, "cannot write config: %s", outcome->error);
}

static void on_swapped(void *arg, const struct etcd_txn_result *result)
{
    struct dcs_op *op = arg;
    if (result->outcome.code != ERR_OK) {
        end_with_outcome(op, 503, &result->outcome);
        return;
    }
    if (!result->succeeded) {
        dcs_op_end(op, 409, "the configuration was modified concurrently; retry the request");
        return;
    }
    auto_free char *value = to_compact_json(op->value);
    dcs_op_record_write(op, KEY_CONFIG, value, result->outcome.header.revision);
    end_with_value(op);
}

static void compare_and_swap(struct dcs_op *op, const struct etcd_kv *old)
{
    auto_free char *key = dcs_op_key(op, KEY_CONFIG);
    auto_free char *value = to_compact_json(op->value);
    if (strlen(value) > LIMIT_FILE && strlen(value) > old->value_len) {
        dcs_op_endf(op, 400, "config: it would exceed %d bytes; remove entries first", LIMIT_FILE);
        return;
    }
    struct etcd_txn *txn = etcd_txn_new();
    etcd_txn_compare(txn, key, ETCD_MOD_REVISION, ETCD_EQUAL, old->mod_revision);
    struct etcd_put put = { .key = key, .value = value, .value_len = strlen(value) };
    etcd_txn_put(txn, ETCD_THEN, &put);
    struct etcd_options options = { .timeout_ms = WRITE_TIMEOUT_MS, .endpoint = ETCD_ANY };
    struct etcd_call *former = op->call;
    op->call = etcd_txn_send(op->dcs->spec.etcd, txn, options, on_swapped, op);
    etcd_call_free(former);
    etcd_txn_free(txn);
}

/* In a new cluster, the leader accepts connections shortly before it writes /config, which is the
 * last step of the bootstrap. */
static void await_first_config(struct dcs_op *op)
{
    bool has_leader = cluster_value(op->dcs->spec.cluster, KEY_LEADER) != NULL;
    if (has_leader && mono_before(loop_now(op->dcs->spec.loop), op->until))
        source_arm_in(op->timer, POLL_MS);
    else
        dcs_op_end(op, 503,
                   "the config key does not exist in etcd; retry when the cluster has a leader "
                   "that has finished its bootstrap");
}

static void on_read(void *arg, const struct etcd_range_result *result)
{
    struct dcs_op *op = arg;
    struct err err;
    if (result->outcome.code != ERR_OK) {
        dcs_op_endf(op, 503, "cannot read config: %s", result->outcome.error);
        return;
    }
    if (result->n_kvs == 0) {
        await_first_config(op);
        return;
    }
    const struct etcd_kv *kv = &result->kvs[0];
    auto_json json_t *base = NULL;
    if (settings_parse(kv->value, kv->value_len, &base, &err) != ERR_OK || !json_is_object(base)) {
        dcs_op_endf(op, 503, "%s; replace it with PUT /config",
                    base == NULL ? err.text : "config: not a JSON object");
        return;
    }
    bool changed;
    op->value = settings_patch(base, op->body, &changed);
    if (!changed)
        end_with_value(op);
    else if (check_value(op, base))
        compare_and_swap(op, kv);
}

static void read_config(void *arg)
{
    struct dcs_op *op = arg;
    auto_free char *key = dcs_op_key(op, KEY_CONFIG);
    struct etcd_range range = { .key = key };
    struct etcd_options options = { .timeout_ms = WRITE_TIMEOUT_MS, .endpoint = ETCD_ANY };
    etcd_call_free(op->call);
    op->call = etcd_range(op->dcs->spec.etcd, &range, options, on_read, op);
}

void control_config_patch(void *arg, const struct api_control_request *request,
                          struct api_pending *pending)
{
    struct dcs_op *op = dcs_op_new(arg, request, pending);
    op->until = mono_add(loop_now(op->dcs->spec.loop), FIRST_CONFIG_WAIT_MS);
    op->timer = loop_timer(op->dcs->spec.loop, read_config, op);
    read_config(op);
}

static void on_put(void *arg, const struct etcd_write_result *result)
{
    struct dcs_op *op = arg;
    if (result->outcome.code != ERR_OK) {
        end_with_outcome(op, 502, &result->outcome);
        return;
    }
    auto_free char *value = to_compact_json(op->value);
    dcs_op_record_write(op, KEY_CONFIG, value, result->outcome.header.revision);
    end_with_value(op);
}

void control_config_put(void *arg, const struct api_control_request *request,
                        struct api_pending *pending)
{
    struct dcs_op *op = dcs_op_new(arg, request, pending);
    op->value = json_incref(op->body);
    if (!check_value(op, NULL))
        return;
    auto_free char *key = dcs_op_key(op, KEY_CONFIG);
    auto_free char *value = to_compact_json(op->value);
    struct etcd_put put = { .key = key, .value = value, .value_len = strlen(value) };
    struct etcd_options options = { .timeout_ms = WRITE_TIMEOUT_MS, .endpoint = ETCD_ANY };
    op->call = etcd_put(op->dcs->spec.etcd, &put, options, on_put, op);
}
