#include "sidecar/act/operation_keys.h"

#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/log.h"
#include "base/mem.h"
#include "cluster/keys.h"
#include "cluster/operation_json.h"
#include "sidecar/act/dcs_txn.h"
#include "json/json.h"

enum {
    DELAY_MS = 500, /* lets a takeover's writes go first, and merges changes */
    WRITE_MS = 2000,
};

struct operation_keys {
    struct loop *loop;
    struct etcd *etcd;
    struct cluster *cluster;
    const struct machine *machine;
    struct source *timer;
    struct dcs_txn *txn;
    uint64_t revisions; /* the sum of the keys' revisions when they were last read */
    uint64_t changes;   /* of the journal, when a write was last scheduled */
};

static bool parse_key(const struct cluster_key *key, struct operation *ret_record)
{
    auto_json json_t *json = json_parse_or_null(key->value, key->len);
    return operation_from_json(json, ret_record, NULL) == ERR_OK &&
           strcmp(ret_record->id, key->name + strlen(KEY_OPERATIONS)) == 0;
}

/* Skips what it cannot read, such as a later release's kinds. `key` begins with an empty name. */
static bool next_record(const struct operation_keys *keys, struct cluster_key *key,
                        struct operation *ret_record)
{
    while (cluster_next(keys->cluster, KEY_OPERATIONS, key->name, key))
        if (parse_key(key, ret_record))
            return true;
    return false;
}

static bool target_is_absent(const struct view *view, const struct operation *record)
{
    const struct peer *peer = view_peer(view, record->target);
    return operation_is_local(record) && strcmp(record->target, view->self) != 0 &&
           (peer == NULL || !peer->has_key);
}

struct history_end {
    size_t n;
    struct cluster_key key; /* of the oldest record */
    struct wall at;
};

static struct history_end find_oldest(const struct operation_keys *keys)
{
    struct history_end oldest = { .n = 0 };
    struct operation record;
    for (struct cluster_key key = { .name = "" }; next_record(keys, &key, &record);) {
        if (record.outcome == OPERATION_PENDING && !target_is_absent(keys->machine->view, &record))
            continue;
        if (oldest.n++ == 0 || record.updated_at.ms < oldest.at.ms) {
            oldest.key = key;
            oldest.at = record.updated_at;
        }
    }
    return oldest;
}

static void on_written(void *arg, enum err_code code, const struct err *err, int64_t)
{
    struct operation_keys *keys = arg;
    if (code != ERR_OK)
        log_debug("operation: could not write to etcd: %s", err->text);
    keys->txn = dcs_txn_free(keys->txn);
    source_arm_in(keys->timer, code == ERR_OK ? 1 : DELAY_MS);
}

/* Deletes the key if `record` is NULL. */
static void replace_key(struct operation_keys *keys, const struct cluster_key *key,
                        const struct operation *record)
{
    auto_json json_t *json = record != NULL ? operation_to_json(record) : NULL;
    auto_text struct text value = json_to_text(json, LIMIT_FILE);
    keys->txn = dcs_txn_new(keys->loop, keys->etcd, keys->cluster);
    dcs_txn_expect(keys->txn, key->name, ETCD_MOD_REVISION, key->mod_revision);
    if (record != NULL)
        dcs_txn_put(keys->txn, key->name, text_str(&value), 0);
    else
        dcs_txn_delete(keys->txn, key->name);
    dcs_txn_send(keys->txn, mono_add(loop_now(keys->loop), WRITE_MS), on_written, keys);
}

static void write_entry_if_newer(struct operation_keys *keys, const struct journal_entry *entry,
                                 const struct history_end *oldest)
{
    const struct operation *own = &entry->record;
    auto_text struct text name = text_newf(LIMIT_PATH, KEY_OPERATIONS "%s", own->id);
    struct cluster_key key = { .name = text_str(&name) };
    struct operation stored;
    bool pending = own->outcome == OPERATION_PENDING, newer;
    if (cluster_get(keys->cluster, text_str(&name), &key))
        newer = parse_key(&key, &stored) && stored.outcome == OPERATION_PENDING &&
                (!pending || (entry->acting && own->updated_at.ms != stored.updated_at.ms));
    else /* unless it was deleted for its age */
        newer = pending || oldest->n < OPERATIONS_KEPT || own->updated_at.ms > oldest->at.ms;
    if (newer)
        replace_key(keys, &key, own);
}

static bool may_write(const struct view *view)
{
    return view->dcs.loaded && view->dcs.reachable && dcs_has_initialize(&view->dcs);
}

static void write_next(void *arg)
{
    struct operation_keys *keys = arg;
    const struct journal *journal = &keys->machine->journal;
    if (!may_write(keys->machine->view)) {
        keys->changes = 0;
        return;
    }
    const struct history_end oldest = find_oldest(keys);
    for (size_t i = 0; i < journal->n && keys->txn == NULL; i++)
        write_entry_if_newer(keys, &journal->entries[i], &oldest);
    if (keys->txn == NULL && oldest.n > OPERATIONS_KEPT)
        replace_key(keys, &oldest.key, NULL);
}

void operation_keys_write(struct operation_keys *keys)
{
    const struct journal *journal = &keys->machine->journal;
    if (keys->changes == journal->changes || !may_write(keys->machine->view))
        return;
    keys->changes = journal->changes;
    if (!source_armed(keys->timer))
        source_arm_in(keys->timer, DELAY_MS);
}

void operation_keys_read(struct operation_keys *keys, machine_send_fn *send, void *arg)
{
    uint64_t revisions = 0;
    struct cluster_key key = { .name = "" };
    while (cluster_next(keys->cluster, KEY_OPERATIONS, key.name, &key))
        revisions += (uint64_t)key.mod_revision;
    if (revisions == keys->revisions)
        return;
    keys->revisions = revisions;
    struct operation record;
    for (key.name = ""; next_record(keys, &key, &record);)
        send(arg, &(struct machine_event){ MACHINE_OPERATION_STORED, .stored = &record });
}

static void insert_by_time(json_t *list, const struct operation *record)
{
    json_t *json = operation_to_json(record);
    size_t at = 0;
    while (at < json_array_size(list) &&
           strcmp(json_string_or_empty(json_array_get(list, at), "requested_at"),
                  json_string_or_empty(json, "requested_at")) > 0)
        at++;
    json_array_insert_new(list, at, json);
}

/* Changes only the listing, because the member may return with the outcome. */
static void note_absent_target(struct operation *record, struct wall now)
{
    int64_t until_ms =
        record->expires_at.ms != 0 ? record->expires_at.ms : record->updated_at.ms + CONSENT_MS;
    if (now.ms > until_ms)
        record->outcome = OPERATION_LOST;
    (void)text_copy(record->reason, sizeof(record->reason),
                    "the member is not registered in etcd; this is its last known phase");
}

json_t *operation_keys_list(const struct operation_keys *keys)
{
    const struct journal *journal = &keys->machine->journal;
    json_t *list = json_array();
    struct operation record;
    for (size_t i = 0; i < journal->n; i++)
        insert_by_time(list, &journal->entries[i].record);
    for (struct cluster_key key = { .name = "" }; next_record(keys, &key, &record);) {
        if (record.outcome == OPERATION_PENDING && target_is_absent(keys->machine->view, &record))
            note_absent_target(&record, journal->wall);
        if (journal_find(journal, record.id) == NULL)
            insert_by_time(list, &record);
    }
    const struct upgrade *upgrade = &keys->machine->view->dcs.upgrade;
    if (upgrade->phase != UPGRADE_NONE) {
        const char *progress = keys->machine->view->upgrade.answer;
        record = upgrade_as_operation(upgrade);
        if (upgrade_is_restore(upgrade) && run_current_action(&keys->machine->run) == ACT_RESTORE &&
            upgrade->phase == UPGRADE_RUNNING && progress[0] != '\0')
            (void)text_copy(record.reason, sizeof(record.reason), progress);
        insert_by_time(list, &record);
    }
    return list;
}

struct operation_keys *operation_keys_new(struct loop *loop, struct etcd *etcd,
                                          struct cluster *cluster, const struct machine *machine)
{
    struct operation_keys *keys = mem_struct(struct operation_keys);
    *keys = (struct operation_keys){ .loop = loop,
                                     .etcd = etcd,
                                     .cluster = cluster,
                                     .machine = machine,
                                     .timer = loop_timer(loop, write_next, keys) };
    return keys;
}

struct operation_keys *operation_keys_free(struct operation_keys *keys)
{
    if (keys == NULL)
        return NULL;
    dcs_txn_free(keys->txn);
    source_free(keys->timer);
    free(keys);
    return NULL;
}
