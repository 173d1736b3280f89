/* The keys. A transaction is evaluated from its comparisons and writes alone, whoever built it. */
#include <stdlib.h>
#include <string.h>

#include "tests/sim/dcs_internal.h"

/* A new revision, a copy of the newest, for changes. */
static struct kv *next(struct sim *sim)
{
    struct dcs *dcs = &sim->dcs;
    const struct kv *now = dcs_now(sim);
    struct kv *kv = &dcs->history[(dcs->rev + 1) % HISTORY_MAX];
    memcpy(kv, now, sizeof(*kv));
    kv->rev = ++dcs->rev;
    dcs->log++;
    return kv;
}

/* ---- comparisons ------------------------------------------------------------------------ */

/* All zeros: the key is absent. */
struct revisions {
    int64_t create, mod, lease;
};

/* For a key of which the model keeps only the mod revision, `create` just says that it exists. */
static struct revisions modified(bool exists, int64_t mod)
{
    return exists ? (struct revisions){ .create = mod, .mod = mod } : (struct revisions){ 0 };
}

/* `member`: whose data id is meant. */
static struct revisions revisions_of(const struct kv *kv, enum txn_key key, const char *member)
{
    switch (key) {
    case TXN_LEADER:
        if (kv->leader.exists)
            return (struct revisions){ kv->leader.create, kv->leader.mod, kv->leader.lease };
        break;
    case TXN_INITIALIZE:
        if (kv->initialize.exists)
            return (struct revisions){ kv->initialize.create, kv->initialize.mod,
                                       kv->initialize.lease };
        break;
    case TXN_HOLDER:
        return modified(kv->holder.exists, kv->holder.mod);
    case TXN_SYNC:
        return modified(kv->sync.exists, kv->sync.mod);
    case TXN_CONFIG:
        return modified(kv->config.exists, kv->config.mod);
    case TXN_CONFIRMED:
        return modified(kv->confirmed.exists, kv->confirmed.mod);
    case TXN_RENEWED:
        return modified(true, kv->renewed);
    case TXN_FAILOVER: /* a cleared request keeps its key */
        return modified(true, kv->failover.mod);
    case TXN_FAILSAFE:
        return modified(true, kv->failsafe.mod);
    case TXN_HISTORY:
        return modified(true, kv->history_mod);
    case TXN_TIMELINE:
        return modified(true, kv->timeline_mod);
    case TXN_RESERVED:
        return modified(true, kv->reserved.mod);
    case TXN_UPGRADE:
        return modified(true, kv->upgrade.mod);
    case TXN_STATUS:
    case TXN_LEDGER:
        break;
    case TXN_DATA_ID:
        return modified(true, kv->data_id[node_index(member)]);
    }
    return (struct revisions){ 0 };
}

bool dcs_compares_hold(const struct kv *kv, const struct txn *txn)
{
    for (size_t at = 0; at < txn->n_compares; at++) {
        const struct txn_compare *compare = &txn->compares[at];
        struct revisions key = revisions_of(kv, compare->key, txn->standbys.name[compare->standby]);
        int64_t number = compare->field == TXN_CREATE_REVISION ? key.create
                         : compare->field == TXN_MOD_REVISION  ? key.mod
                                                               : key.lease;
        if (compare->at_most ? number > compare->number : number != compare->number)
            return false;
    }
    return true;
}

/* ---- writes ----------------------------------------------------------------------------- */

static void put_leader(struct kv *kv, const struct request *request, int64_t lease)
{
    if (!kv->leader.exists) {
        kv->leader.create = kv->rev;
        kv->leader.loss_accepted = request->given.accepts_loss;
    }
    kv->leader.exists = true;
    kv->leader.owner = node_index(request->txn->self);
    kv->leader.lease = lease;
    kv->leader.mod = kv->rev;
}

static void put_holder(struct kv *kv, const struct lease_holder *holder)
{
    kv->holder.exists = true;
    kv->holder.owner = node_index(holder->name);
    kv->holder.lease = holder->lease_id;
    kv->holder.released = holder->released;
    kv->holder.crashed = holder->crashed;
    kv->holder.offers_wal = holder->wal_token[0] != '\0';
    kv->holder.lifted = holder->fencing_suspended;
    kv->holder.race = holder->race;
    kv->holder.mod = kv->rev;
}

static void put_initialize(struct kv *kv, uint64_t system_id, int64_t lease)
{
    if (!kv->initialize.exists)
        kv->initialize.create = kv->rev;
    kv->initialize.exists = true;
    kv->initialize.system_id = system_id;
    kv->initialize.lease = lease;
    kv->initialize.mod = kv->rev;
}

static void put_failover(struct kv *kv, const struct request *request)
{
    kv->failover.candidate = node_index(request->txn->candidate);
    kv->failover.exists = kv->failover.candidate != NODE_NONE || request->given.asks_failover;
    bool names_leader = kv->failover.exists && !request->txn->as_failover;
    kv->failover.leader = names_leader ? node_index(request->txn->self) : NODE_NONE;
    kv->failover.mod = kv->rev;
}

static void put_status(struct kv *kv, const struct request *request, lsn_t position, int branch)
{
    kv->optime = position;
    kv->status.mod = kv->rev;
    kv->status.primary = request->node;
    kv->status.branch = branch;
}

static void put(struct kv *kv, const struct request *request, const struct txn_write *write)
{
    const struct txn *txn = request->txn;
    const struct given *given = &request->given;
    switch (write->key) {
    case TXN_LEADER:
        put_leader(kv, request, write->lease);
        break;
    case TXN_HOLDER:
        put_holder(kv, &txn->holder);
        break;
    case TXN_RENEWED:
        kv->renewed = kv->rev;
        kv->renewed_ttl_ms =
            lease_renewal_record_ttl_s(&txn->renewal_record.lease, txn->renewal_record.at) * 1000;
        break;
    case TXN_SYNC:
        kv->sync.exists = true;
        kv->sync.leader = node_index(txn->self);
        kv->sync.standbys = set_of(&txn->standbys);
        kv->sync.quorum = txn->quorum;
        kv->sync.mod = kv->rev;
        break;
    case TXN_INITIALIZE:
        put_initialize(kv, txn->system_id, write->lease);
        break;
    case TXN_FAILOVER:
        put_failover(kv, request);
        break;
    case TXN_DATA_ID:
        kv->data_id[node_index(txn->self)] = kv->rev;
        break;
    case TXN_CONFIG:
        kv->config.exists = true;
        kv->config.setting[given->setting] = given->value;
        kv->config.mod = kv->rev;
        break;
    case TXN_FAILSAFE:
        kv->failsafe.names = given->failsafe;
        kv->failsafe.mod = kv->rev;
        break;
    case TXN_CONFIRMED:
        kv->confirmed.exists = true;
        kv->confirmed.branch = given->branch;
        kv->confirmed.lsn = given->lsn;
        if (given->lsn > kv->optime) /* the leader has published at least that in /status */
            put_status(kv, request, given->lsn, given->branch);
        kv->confirmed.mod = kv->rev;
        break;
    case TXN_TIMELINE:
        kv->timeline_mod = kv->rev;
        kv->timeline = request->txn->timeline;
        break;
    case TXN_RESERVED:
        kv->reserved =
            (struct reserved){ kv->rev, txn->timeline, node_index(txn->self), txn->basis };
        break;
    case TXN_UPGRADE:
        upgrade_put(kv, &txn->upgrade);
        break;
    case TXN_STATUS:
    case TXN_LEDGER:
    case TXN_HISTORY:
        kv->history_mod = kv->rev;
        kv->history_branch = given->branch;
        kv->history_author = given->author;
        break;
    }
}

static void delete_leader(struct kv *kv)
{
    if (kv->leader.exists)
        kv->leader.deleted = kv->rev;
    kv->leader.exists = false;
}

static void delete_status(struct kv *kv)
{
    kv->optime = LSN_NONE;
    kv->status.mod = 0;
}

static void delete_key(struct kv *kv, enum txn_key key)
{
    if (key == TXN_LEADER)
        delete_leader(kv);
    else if (key == TXN_SYNC)
        kv->sync.exists = false;
    else if (key == TXN_CONFIRMED)
        kv->confirmed.exists = false;
    else if (key == TXN_HISTORY)
        kv->history_mod = 0;
    else if (key == TXN_TIMELINE)
        kv->timeline_mod = kv->timeline = 0;
    else if (key == TXN_STATUS)
        delete_status(kv);
    else if (key != TXN_LEDGER)
        abort(); /* the model cannot delete this key yet */
}

struct txn_found dcs_found(const struct kv *kv, const struct request *request,
                           const struct txn_write *write)
{
    int64_t mod = revisions_of(kv, write->key, request->txn->self).mod;
    struct txn_found found = { .deletes = write->deletes, .exists = mod != 0, .mod_revision = mod };
    /* The key has this value if putting it again at the key's revision changes nothing. The model keeps
     * no value for a data id or the history, so those never match. */
    if (found.exists && !write->deletes && write->key != TXN_DATA_ID && write->key != TXN_HISTORY) {
        struct kv again;
        memcpy(&again, kv, sizeof(again));
        again.rev = mod;
        put(&again, request, write);
        again.rev = kv->rev;
        /* NOLINTNEXTLINE(bugprone-suspicious-memory-comparison,cert-exp42-c,cert-flp37-c): a byte copy */
        found.same = memcmp(&again, kv, sizeof(again)) == 0;
    }
    return found;
}

static void check_write(struct sim *sim, const struct request *request,
                        const struct txn_write *write)
{
    if (write->deletes)
        return;
    if (write->key == TXN_LEADER) {
        if (request->purpose == FOR_STEP(STEP_ACQUIRE_KEY))
            check_taken(sim, request);
        check_key(sim);
    }
    if (write->key == TXN_HOLDER && request->purpose == FOR_STEP(STEP_RELEASE_LOST_KEY))
        check_released_as_lost(sim);
    if (write->key == TXN_CONFIRMED)
        check_published(sim);
    if (write->key == TXN_SYNC) {
        if (dcs_now(sim)->leader.loss_accepted && request->purpose == FOR_STEP(STEP_WRITE_SYNC))
            check_forgive(sim, request->node);
        check_sync(sim);
    }
}

static bool lease_lives(const struct sim *sim, int64_t id)
{
    return id == 0 || sim->dcs.lease[id].gone_rev == 0;
}

enum err_code dcs_apply(struct sim *sim, const struct request *request)
{
    const struct txn *txn = request->txn;
    if (!dcs_compares_hold(dcs_now(sim), txn))
        return ERR_CONFLICT;
    for (size_t at = 0; at < txn->n_writes; at++)
        if (!lease_lives(sim, txn->writes[at].lease))
            return ERR_NOT_FOUND;
    if (txn->n_writes == 0)
        return ERR_OK;
    const struct kv *before = dcs_now(sim);
    struct kv *kv = next(sim);
    for (size_t at = 0; at < txn->n_writes; at++) {
        if (txn->writes[at].deletes)
            delete_key(kv, txn->writes[at].key);
        else
            put(kv, request, &txn->writes[at]);
    }
    upgrade_check_txn(sim, request, before);
    evidence_for_txn(sim, request, before);
    for (size_t at = 0; at < txn->n_writes; at++)
        check_write(sim, request, &txn->writes[at]);
    return ERR_OK;
}

enum err_code dcs_put_member(struct sim *sim, const struct request *request)
{
    if (!lease_lives(sim, request->lease))
        return ERR_NOT_FOUND;
    struct kv *kv = next(sim);
    struct kv_member *member = &kv->member[request->node];
    *member = request->published;
    if (member->role == MEMBER_ROLE_PRIMARY && member->state == MEMBER_RUNNING &&
        kv->leader.exists && kv->leader.owner == request->node) {
        /* A delayed write can take back the only record of that WAL. */
        if (sim->paused.kept.lsn == kv->optime && member->location < kv->optime)
            sim->paused.kept.lsn = member->location;
        put_status(kv, request, member->location, sim->pg[request->node].branch);
    }
    if (member->role == MEMBER_ROLE_STANDBY_LEADER && kv->leader.exists &&
        kv->leader.owner == request->node) {
        kv->status.mod = kv->rev;
        kv->status.primary = NODE_NONE;
    }
    member->exists = true;
    member->lease = request->lease;
    return ERR_OK;
}

void dcs_revoke(struct sim *sim, int64_t id)
{
    struct dcs *dcs = &sim->dcs;
    struct lease_model *lease = &dcs->lease[id];
    if (id == 0 || lease->gone_rev != 0)
        return;
    struct kv *kv = next(sim);
    lease->gone_rev = kv->rev;
    if (kv->leader.exists && kv->leader.lease == id)
        delete_leader(kv);
    if (kv->initialize.exists && kv->initialize.lease == id)
        kv->initialize.exists = false;
    for (int i = 0; i < DATA_MAX; i++)
        if (kv->member[i].exists && kv->member[i].lease == id)
            kv->member[i].exists = false;
    for (int i = 0; i < dcs->n_live; i++)
        if (dcs->live[i] == (int)id)
            dcs->live[i--] = dcs->live[--dcs->n_live];
}
