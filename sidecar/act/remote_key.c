#include "sidecar/act/remote_key.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "cluster/branches_json.h"
#include "cluster/keys.h"
#include "settings/repair.h"
#include "settings/standby_cluster.h"
#include "sidecar/act/dcs_txn.h"
#include "sidecar/act/txn_wire.h"
#include "sidecar/core/election/takeover.h"
#include "sidecar/core/remote/other_timelines.h"
#include "sidecar/core/remote/promotion.h"
#include "sidecar/core/remote/remote.h"
#include "json/json.h"

enum { ATTEMPT_MS = 2000, RETRY_MS = 500 };

static const char section_name[] = "standby_cluster";
constexpr int64_t MERGED_REVISION = INT64_C(1) << 62;

struct remote_key {
    struct loop *loop;
    struct etcd *etcd;
    struct cluster *cluster;
    struct dcs_txn *txn; /* NULL: none in progress */
    struct mono not_before;
    /* Revisions from which `wanted` and `merged` were computed; 0: no such key. */
    int64_t config_revision, copy_revision;
    char *wanted; /* value to write if the stored copy differs from /config; else NULL */
    char *merged; /* /config with the copy, if only the copy has the section; else NULL */
};

struct remote_key *remote_key_new(struct loop *loop, struct etcd *etcd, struct cluster *cluster)
{
    struct remote_key *remote = mem_struct(struct remote_key);
    *remote = (struct remote_key){ .loop = loop, .etcd = etcd, .cluster = cluster };
    return remote;
}

struct remote_key *remote_key_free(struct remote_key *remote)
{
    if (remote == NULL)
        return NULL;
    dcs_txn_free(remote->txn);
    free(remote->wanted);
    free(remote->merged);
    free(remote);
    return NULL;
}

static json_t *parse_key(const struct cluster_key *key)
{
    json_t *json = NULL;
    if (key->mod_revision != 0)
        (void)settings_parse(key->value, key->len, &json, NULL);
    return json;
}

/* Returns `config` as JSON with the standby_cluster section restored, but with no apply delay: a
 * promotion would skip the delay too, and until then it keeps recovery from fetching more WAL. */
static char *merge_standby_section(json_t *config, json_t *section)
{
    json_object_set_new(section, "recovery_min_apply_delay", json_string("0"));
    json_object_set(config, section_name, section);
    return json_dumps(config, JSON_COMPACT);
}

static void recompute_if_keys_changed(struct remote_key *remote)
{
    struct cluster_key config_key = { .mod_revision = 0 }, copy_key = { .mod_revision = 0 };
    (void)cluster_get(remote->cluster, KEY_CONFIG, &config_key);
    (void)cluster_get(remote->cluster, KEY_REMOTE, &copy_key);
    if (config_key.mod_revision == remote->config_revision &&
        copy_key.mod_revision == remote->copy_revision)
        return;
    remote->config_revision = config_key.mod_revision;
    remote->copy_revision = copy_key.mod_revision;
    free(take(remote->wanted));
    free(take(remote->merged));
    auto_json json_t *config = parse_key(&config_key);
    auto_json json_t *copy = parse_key(&copy_key);
    json_t *section = json_object_get(config, section_name);
    if (standby_cluster_is_set(config)) {
        auto_json json_t *wanted = json_pack("{s:O}", section_name, section);
        if (!json_equal(wanted, copy))
            remote->wanted = json_dumps(wanted, JSON_COMPACT);
    } else if (json_is_object(config) && settings_standby_is_valid(config) &&
               standby_cluster_is_set(copy)) {
        remote->merged = merge_standby_section(config, json_object_get(copy, section_name));
    }
}

bool remote_key_restore_standby_section(struct remote_key *remote, const struct view *view,
                                        struct cluster_key *config)
{
    if (remote == NULL)
        return false;
    recompute_if_keys_changed(remote);
    if (remote->merged == NULL || promotion_wait_is_over(view))
        return false;
    config->value = remote->merged;
    config->len = strlen(remote->merged);
    config->mod_revision += MERGED_REVISION;
    return true;
}

static void on_written(void *arg, enum err_code code, const struct err *err, int64_t)
{
    struct remote_key *remote = arg;
    if (code != ERR_OK)
        log_debug("etcd: could not update a key of the standby cluster: %s", err->text);
    remote->txn = dcs_txn_free(remote->txn);
}

static struct dcs_txn *begin_write(struct remote_key *remote, const char *unchanged,
                                   int64_t revision)
{
    remote->txn = dcs_txn_new(remote->loop, remote->etcd, remote->cluster);
    dcs_txn_expect(remote->txn, unchanged, ETCD_MOD_REVISION, revision);
    return remote->txn;
}

static bool write_copy(struct remote_key *remote, const struct view *view)
{
    bool obsolete = remote->merged != NULL && takeover_is_done(view);
    if (remote->wanted == NULL && !obsolete)
        return false;
    struct dcs_txn *txn = begin_write(remote, KEY_CONFIG, remote->config_revision);
    if (obsolete)
        dcs_txn_delete(txn, KEY_REMOTE);
    else
        dcs_txn_put(txn, KEY_REMOTE, remote->wanted, 0);
    return true;
}

/* Only a clone or a rewind writes a data ID otherwise, so the first member would have none. */
static bool register_member(struct remote_key *remote, const struct view *view)
{
    char key[sizeof(KEY_DATA) + LIMIT_NAME], id[LIMIT_NAME];
    (void)snprintf(key, sizeof(key), KEY_DATA "%s", view->self);
    bool has_data = view->dcs.initialize != 0 && view->pg.system_id == view->dcs.initialize;
    if (!view->policy.standby_cluster || !has_data || cluster_value(remote->cluster, key) != NULL)
        return false;
    (void)snprintf(id, sizeof(id), "%016" PRIx64, (uint64_t)clock_wall().ms);
    dcs_txn_put(begin_write(remote, key, 0), key, id, 0);
    return true;
}

static bool write_finding(struct remote_key *remote, const struct view *view)
{
    const struct branch_mark *finding = &view->archive.finding;
    struct cluster_key key = { .mod_revision = 0 };
    if (finding->tli == 0 || !is_running_standby_leader(view))
        return false;
    struct branch_marks branches = view->dcs.branches;
    auto_text struct text value = text_new(LIMIT_FILE);
    branch_marks_put(&branches, *finding);
    branch_marks_write(&value, &branches);
    (void)cluster_get(remote->cluster, KEY_BRANCHES, &key);
    dcs_txn_put(begin_write(remote, KEY_BRANCHES, key.mod_revision), KEY_BRANCHES, text_str(&value),
                0);
    if (finding->dismissed)
        log_info(
            "archive: dismissing timeline %u as a promoted copy's, because timeline %u keeps growing",
            finding->tli, view->pg.timeline.tli);
    return true;
}

static bool reserve_timeline(struct remote_key *remote, const struct view *view)
{
    uint32_t tli = other_timelines_to_reserve(view);
    struct cluster_key key = { .mod_revision = 0 };
    if (tli == 0)
        return false;
    auto_text struct text value = text_new(LIMIT_FILE);
    txn_format_reserved("", tli, BASIS_UNKNOWN, &value);
    (void)cluster_get(remote->cluster, KEY_RESERVED, &key);
    dcs_txn_put(begin_write(remote, KEY_RESERVED, key.mod_revision), KEY_RESERVED, text_str(&value),
                0);
    return true;
}

void remote_key_update(struct remote_key *remote, const struct view *view)
{
    recompute_if_keys_changed(remote);
    if (remote->txn != NULL || !view->dcs.loaded || !view->dcs.reachable ||
        mono_before(view->now, remote->not_before))
        return;
    if (!write_copy(remote, view) && !register_member(remote, view) &&
        !reserve_timeline(remote, view) && !write_finding(remote, view))
        return;
    remote->not_before = mono_add(view->now, RETRY_MS);
    dcs_txn_send(remote->txn, mono_add(view->now, ATTEMPT_MS), on_written, remote);
}
