#include "sidecar/act/txn_wire.h"

#include <inttypes.h>
#include <stdio.h>

#include "cluster/claims_json.h"
#include "cluster/failover.h"
#include "cluster/keys.h"
#include "cluster/sync_state_json.h"
#include "cluster/upgrade_json.h"
#include "json/json.h"

static void key_name(enum txn_key key, const char *member, char ret_name[TXN_NAME_MAX])
{
    static const char *const names[] = {
        [TXN_LEADER] = KEY_LEADER,         [TXN_HOLDER] = KEY_RELEASE,
        [TXN_RENEWED] = KEY_RENEWED,       [TXN_SYNC] = KEY_SYNC,
        [TXN_INITIALIZE] = KEY_INITIALIZE, [TXN_FAILOVER] = KEY_FAILOVER,
        [TXN_DATA_ID] = KEY_DATA,          [TXN_CONFIG] = KEY_CONFIG,
        [TXN_FAILSAFE] = KEY_FAILSAFE,     [TXN_CONFIRMED] = KEY_CONFIRMED,
        [TXN_HISTORY] = KEY_HISTORY,       [TXN_TIMELINE] = KEY_TIMELINE,
        [TXN_UPGRADE] = KEY_UPGRADE,       [TXN_STATUS] = KEY_STATUS,
        [TXN_LEDGER] = ARCHIVE_LEDGER_KEY, [TXN_RESERVED] = KEY_RESERVED,
    };
    (void)snprintf(ret_name, TXN_NAME_MAX, "%s%s", names[key], key == TXN_DATA_ID ? member : "");
}

void txn_compare_name(const struct txn *txn, const struct txn_compare *compare,
                      char ret_name[TXN_NAME_MAX])
{
    key_name(compare->key, txn->standbys.name[compare->standby], ret_name);
}

enum etcd_target txn_compare_target(const struct txn_compare *compare)
{
    static const enum etcd_target targets[] = { [TXN_CREATE_REVISION] = ETCD_CREATE_REVISION,
                                                [TXN_MOD_REVISION] = ETCD_MOD_REVISION,
                                                [TXN_LEASE] = ETCD_LEASE };
    return targets[compare->field];
}

void txn_write_name(const struct txn *txn, const struct txn_write *write,
                    char ret_name[TXN_NAME_MAX])
{
    key_name(write->key, txn->self, ret_name);
}

static void format_sync_value(const struct txn *txn, struct text *to)
{
    struct sync_state sync = { .exists = true, .standbys = txn->standbys, .quorum = txn->quorum };
    text_copy(sync.leader, sizeof(sync.leader), txn->self);
    sync_state_write(to, &sync);
}

static void format_failover_value(const struct txn *txn, struct text *to)
{
    struct failover failover = { .exists = txn->candidate[0] != '\0' };
    text_copy(failover.leader, sizeof(failover.leader), txn->as_failover ? "" : txn->self);
    text_copy(failover.candidate, sizeof(failover.candidate), txn->candidate);
    failover_write(to, &failover);
}

void txn_format_reserved(const char *member, uint32_t timeline, enum race_basis basis,
                         struct text *to)
{
    auto_json json_t *json =
        json_pack("{s:s, s:I}", "member", member, "timeline", (json_int_t)timeline);
    if (basis != BASIS_UNKNOWN)
        json_object_set_new(json, "basis", json_string(race_basis_name(basis)));
    json_write(to, json);
}

void txn_write_value(const struct txn *txn, const struct txn_write *write, const char *given,
                     struct text *to)
{
    switch (write->key) {
    case TXN_LEADER:
        text_add(to, txn->self);
        break;
    case TXN_HOLDER:
        lease_holder_write(to, &txn->holder);
        break;
    case TXN_RENEWED:
        lease_renewal_record_write(to, &txn->renewal_record.lease, txn->renewal_record.at);
        break;
    case TXN_SYNC:
        format_sync_value(txn, to);
        break;
    case TXN_INITIALIZE:
        if (txn->system_id != 0)
            text_addf(to, "%" PRIu64, txn->system_id);
        break;
    case TXN_FAILOVER:
        format_failover_value(txn, to);
        break;
    case TXN_DATA_ID:
        text_addf(to, "%016" PRIx64, txn->data_id);
        break;
    case TXN_TIMELINE:
        text_addf(to, "%" PRIu32, txn->timeline);
        break;
    case TXN_RESERVED:
        txn_format_reserved(txn->self, txn->timeline, txn->basis, to);
        break;
    case TXN_UPGRADE:
        upgrade_write(to, &txn->upgrade);
        break;
    case TXN_STATUS:
    case TXN_LEDGER:
    case TXN_CONFIG:
    case TXN_FAILSAFE:
    case TXN_CONFIRMED:
    case TXN_HISTORY:
        text_add(to, given);
        break;
    }
}
