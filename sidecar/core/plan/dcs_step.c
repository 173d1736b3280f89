#include "sidecar/core/plan/dcs_step.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/text.h"
#include "sidecar/core/election/basis.h"
#include "sidecar/core/election/takeover.h"
#include "sidecar/core/lease/short_grant.h"
#include "sidecar/core/plan/gate.h"
#include "sidecar/core/rejoin/rejoin.h"
#include "sidecar/core/upgrade/transactions.h"

enum { STEP_MS = 3000 }; /* the longest that a step may take */

/* The inputs and outputs of the functions that build a step's transaction. */
struct build {
    struct dcs_step *op;
    struct txn *txn;
    struct keeper *keeper;
    const struct lease *lease;
    const struct dcs_step_input *in;
    const struct view *view;
    const struct dcs_view *dcs;
    struct err *err;
};

static enum err_code refuse_step(const struct build *b, const char *why)
{
    return err_set(b->err, ERR_REFUSED, "%s", why);
}

/* Returns the flag to keep when the holder record is rewritten: set while fencing is suspended. */
static enum txn_holder_flag current_holder_flag(const struct build *b)
{
    return b->view->guard.fencing_suspended ? TXN_SUSPENDED : TXN_NO_FLAG;
}

static void expect_own_leader_key(const struct build *b)
{
    txn_expect(b->txn, TXN_LEADER, TXN_CREATE_REVISION, b->lease->create_revision);
    txn_expect(b->txn, TXN_LEADER, TXN_MOD_REVISION, b->lease->mod_revision);
}

/* The mod_revision that a write of /sync compares (S3). It comes from the plan's own last write, or
 * else from the view. */
static int64_t expected_sync_revision(const struct build *b)
{
    int64_t own = b->in->memory->sync_mod_revision;
    return own != 0 ? own : b->dcs->sync.mod_revision;
}

static void put_sync(const struct build *b, const struct names *standbys)
{
    b->txn->standbys = *standbys;
    txn_expect(b->txn, TXN_SYNC, TXN_MOD_REVISION, expected_sync_revision(b));
    txn_put(b->txn, TXN_SYNC, 0);
}

/* Rewrites this member's holder record, which keeps what its race has shown (V5). */
static void rewrite_holder(const struct build *b, int64_t lease_id, enum txn_holder_flag flag)
{
    txn_put_holder(b->txn, lease_id, flag);
    if (text_equal(b->dcs->holder.name, b->txn->self))
        b->txn->holder.race = b->dcs->holder.race;
}

/* The gate has seen the request stand, but an administrator may be replacing it just now (V5). */
static void expect_request_if_needed(const struct build *b)
{
    if (basis_rests_on_request(b->view) || takeover_accepts_loss(b->view))
        txn_expect(b->txn, TXN_FAILOVER, TXN_MOD_REVISION, b->dcs->failover.mod_revision);
}

/* A new primary can commit, and be lost, before it has published its timeline (V3). */
static void put_reserved_timeline(const struct build *b)
{
    b->txn->timeline = gate_used_timeline(b->view, b->in->memory) + 1;
    b->txn->basis = basis_of_promotion(b->view);
    expect_request_if_needed(b);
    txn_put(b->txn, TXN_RESERVED, 0);
}

/* --- bootstrap --- */

static bool is_bootstrapping(const struct build *b)
{
    const char *value = b->in->initialize.value;
    return value != NULL && value[0] == '\0' && b->in->initialize.lease == b->op->lease;
}

/* Creates /initialize, empty and attached to this member's lease. Only one member can succeed. */
static enum err_code create_initialize(const struct build *b)
{
    if (b->op->lease == 0)
        return refuse_step(b, "this member has no etcd lease yet");
    if (is_bootstrapping(b))
        return ERR_OK;
    txn_expect(b->txn, TXN_INITIALIZE, TXN_CREATE_REVISION, 0);
    txn_put(b->txn, TXN_INITIALIZE, b->op->lease);
    return ERR_OK;
}

static enum err_code write_initialize(const struct build *b)
{
    char id[32];
    const char *present = b->in->initialize.value;
    if (b->view->pg.system_id == 0)
        return refuse_step(b, "the system identifier is not known");
    (void)snprintf(id, sizeof(id), "%" PRIu64, b->view->pg.system_id);
    if (present != NULL && strcmp(present, id) == 0)
        return ERR_OK;
    if (present != NULL && !is_bootstrapping(b))
        return err_set(b->err, ERR_CONFLICT,
                       "another member is bootstrapping or has bootstrapped the cluster");
    b->txn->system_id = b->view->pg.system_id;
    txn_expect(b->txn, TXN_INITIALIZE, TXN_CREATE_REVISION, b->in->initialize.create_revision);
    /* A delayed copy of this request must not replace the identifier of a major upgrade. */
    if (present != NULL)
        txn_expect(b->txn, TXN_INITIALIZE, TXN_MOD_REVISION, b->in->initialize.create_revision);
    txn_put(b->txn, TXN_INITIALIZE, 0);
    return ERR_OK;
}

/* Initializes the cluster in etcd from this member's data. Other members may be up and lack commits
 * that this stopped server has, so it also writes a /sync that names only this member (S1). */
static enum err_code claim_cluster(const struct build *b)
{
    enum err_code code = write_initialize(b);
    if (b->txn->n_writes > 0 && !sync_mode_is_active(&b->dcs->sync))
        put_sync(b, &(struct names){ .n = 0 });
    return code;
}

static enum err_code write_config(const struct build *b)
{
    if (b->in->config_exists)
        return ERR_OK; /* an administrator created /config first */
    if (!b->in->has_value)
        return refuse_step(b, "could not build the initial dynamic configuration");
    txn_expect(b->txn, TXN_CONFIG, TXN_CREATE_REVISION, 0);
    txn_put(b->txn, TXN_CONFIG, 0);
    return ERR_OK;
}

/* --- the leader key --- */

/* Acquires the leader key and writes the holder record (L6, L7, L8). The transaction requires that
 * the key is absent, and that the holder record, /sync, /config and /failsafe are those that the
 * decision was based on. The renewal record must also be unchanged, so that a lagging watch cannot
 * end another member's ownership early (I1). */
static enum err_code acquire_key(const struct build *b)
{
    const struct dcs_view *dcs = b->dcs;
    if (b->op->lease == 0)
        return refuse_step(b, "this member has no etcd lease yet");
    bool reacquire = view_may_reacquire_key(b->view);
    if (b->lease->owns_key && !reacquire)
        return refuse_step(b, "this member already holds the leader key");
    if (!reacquire && !lease_may_acquire(&dcs->holder, b->op->lease))
        return refuse_step(b, "the previous leader's lease may not have expired yet");
    int64_t config = b->in->memory->config_mod_revision;
    if (config == 0)
        config = dcs->config_mod_revision;
    txn_expect(b->txn, TXN_LEADER, TXN_CREATE_REVISION, 0);
    txn_expect(b->txn, TXN_HOLDER, TXN_MOD_REVISION, dcs->holder.mod_revision);
    txn_expect(b->txn, TXN_SYNC, TXN_MOD_REVISION, expected_sync_revision(b));
    txn_expect(b->txn, TXN_CONFIG, TXN_MOD_REVISION, config);
    txn_expect(b->txn, TXN_FAILSAFE, TXN_MOD_REVISION, dcs->failsafe_mod_revision);
    txn_expect(b->txn, TXN_UPGRADE, TXN_MOD_REVISION, dcs->upgrade.mod_revision); /* U1 */
    if (!reacquire) /* when reacquiring, the renewal record is our own */
        txn_expect(b->txn, TXN_RENEWED, TXN_MOD_REVISION, dcs->renewed_mod_revision);
    txn_put(b->txn, TXN_LEADER, b->op->lease);
    txn_put_holder(b->txn, b->op->lease, current_holder_flag(b));
    b->txn->holder.race = basis_of_race(b->view);
    keeper_note_acquire_attempt(b->keeper);
    /* Acquiring the key may count as a renewal (lease_record_acquisition). */
    txn_put_renewal_record(b->txn, b->lease, b->in->now);
    return ERR_OK;
}

/* A new sidecar adopts the leader key only if it matches the guard's cookie (L7). Adoption rewrites
 * the key, which changes its mod_revision, so that a delayed release by the previous process fails.
 * A process also adopts its own key again if a renewal came too late and PostgreSQL is down. */
static enum err_code adopt_key(const struct build *b)
{
    const struct guard_view *guard = &b->view->guard;
    const struct lease *lease = b->lease;
    struct dcs_step *op = b->op;
    if (lease->owns_key && guard->tree_alive)
        return refuse_step(b, "this member already holds the leader key and PostgreSQL is running");
    if (!lease->owns_key &&
        (guard->lease_id == 0 || !(guard->has_deadline || guard->fencing_suspended)))
        return refuse_step(b, "the guard has no leader lease to adopt");
    op->adoption = (struct lease_adoption){
        .lease_id = lease->owns_key ? lease->id : guard->lease_id,
        .create_revision = lease->owns_key ? lease->create_revision : guard->create_revision,
        .guard_deadline =
            lease->owns_key || guard->fencing_suspended ? MONO_NEVER : guard->deadline,
    };
    op->lease = op->adoption.lease_id;
    txn_expect(b->txn, TXN_LEADER, TXN_CREATE_REVISION, op->adoption.create_revision);
    txn_expect(b->txn, TXN_LEADER, TXN_LEASE, op->lease);
    /* A delayed earlier attempt must not change the key after this one has applied. */
    txn_expect(b->txn, TXN_LEADER, TXN_MOD_REVISION, b->dcs->leader_mod_revision);
    txn_put(b->txn, TXN_LEADER, op->lease);
    rewrite_holder(b, op->lease, current_holder_flag(b));
    return ERR_OK;
}

/* Sets the fencing suspension flag in the holder record (L8). Writes even if the flag is set, so
 * that a delayed attempt to clear an earlier suspension fails. Without the leader key, the record
 * keeps the lease that the other members would wait for (L7). */
static enum err_code set_suspended_flag(const struct build *b)
{
    const struct dcs_view *dcs = b->dcs;
    bool leads = b->lease->owns_key;
    if (!leads && (b->view->guard.tree_alive || !dcs->holder.exists || view_other_leads(b->view)))
        return refuse_step(b, "this member does not hold the leader key");
    if (leads)
        expect_own_leader_key(b);
    else
        txn_expect(b->txn, TXN_LEADER, TXN_CREATE_REVISION, dcs->leader_create_revision);
    txn_expect(b->txn, TXN_HOLDER, TXN_MOD_REVISION, dcs->holder.mod_revision);
    txn_expect(b->txn, TXN_CONFIG, TXN_MOD_REVISION, dcs->config_mod_revision);
    rewrite_holder(b, leads ? b->op->lease : dcs->holder.lease_id, TXN_SUSPENDED);
    return ERR_OK;
}

/* Clears the fencing suspension flag once the last leader has seen the pause end (L8). If this
 * process lacks the leader key, its PostgreSQL is down, and the other members then wait only for
 * the lease in the holder record (L7). */
static enum err_code clear_suspended_flag(const struct build *b)
{
    const struct lease_holder *holder = &b->dcs->holder;
    bool leads = b->lease->owns_key;
    if (!holder->exists || !holder->fencing_suspended)
        return ERR_OK;
    if (b->view->guard.fencing_suspended || (!leads && b->view->guard.tree_alive))
        return refuse_step(b, "PostgreSQL may still be running with fencing suspended");
    if (leads)
        expect_own_leader_key(b);
    txn_expect(b->txn, TXN_HOLDER, TXN_MOD_REVISION, holder->mod_revision);
    rewrite_holder(b, holder->lease_id, TXN_NO_FLAG);
    return ERR_OK;
}

/* Deletes the leader key if both of its revisions are unchanged, and marks the holder record as
 * released. Sending this ends ownership of the key, whatever the reply (L7). */
static enum err_code release_key(const struct build *b)
{
    expect_own_leader_key(b);
    txn_delete(b->txn, TXN_LEADER);
    txn_put_holder(b->txn, b->op->lease, TXN_RELEASED);
    b->txn->holder.race = basis_after_release(b->view);
    b->txn->holder.crashed = rejoin_follows_crash(b->view);
    if (b->in->wal_token != NULL)
        (void)text_copy(b->txn->holder.wal_token, WAL_TOKEN_MAX, b->in->wal_token);
    bool has_all_wal =
        b->view->pg.down.clean_stop && standby_has_shutdown_record(b->view, b->in->step->name);
    if (b->in->step->name[0] != '\0' && (!b->in->step->needs_clean_stop || has_all_wal)) {
        (void)text_copy(b->txn->candidate, sizeof(b->txn->candidate), b->in->step->name);
        b->txn->as_failover = b->in->step->as_failover;
        txn_put(b->txn, TXN_FAILOVER, 0);
    }
    keeper_end_ownership(b->keeper);
    return ERR_OK;
}

/* The record names the lost leader, as if it had released the key after a crash (N4). */
static enum err_code release_lost_key(const struct build *b)
{
    const struct dcs_view *dcs = b->dcs;
    if (!short_grant_may_release(b->view))
        return refuse_step(b, "the leader's node may not be lost");
    txn_expect(b->txn, TXN_HOLDER, TXN_MOD_REVISION, b->view->memory.grant.revision);
    txn_expect(b->txn, TXN_LEADER, TXN_CREATE_REVISION, dcs->leader_create_revision);
    txn_expect(b->txn, TXN_SYNC, TXN_MOD_REVISION, dcs->sync.mod_revision);
    txn_expect(b->txn, TXN_CONFIG, TXN_MOD_REVISION, dcs->config_mod_revision);
    txn_delete(b->txn, TXN_LEADER);
    txn_put_holder(b->txn, dcs->holder.lease_id, TXN_RELEASED);
    copy_member_name(b->txn->holder.name, dcs->holder.name);
    b->txn->holder.crashed = true;
    return ERR_OK;
}

/* A leader whose key has disappeared revokes its lease as soon as PostgreSQL is down (L7). If the
 * holder record still names the lease, it is first marked as released, so that no member waits for
 * the lease to expire. */
static enum err_code revoke_lease(const struct build *b)
{
    const struct lease_holder *holder = &b->dcs->holder;
    if (b->op->lease == 0)
        return refuse_step(b, "this member has no lease");
    b->op->revokes = true;
    if (b->dcs->leader_exists || !holder->exists || holder->lease_id != b->op->lease ||
        holder->released)
        return ERR_OK;
    txn_expect(b->txn, TXN_LEADER, TXN_CREATE_REVISION, 0);
    txn_expect(b->txn, TXN_HOLDER, TXN_MOD_REVISION, holder->mod_revision);
    txn_put_holder(b->txn, b->op->lease, TXN_RELEASED);
    b->txn->holder.race = basis_after_release(b->view);
    keeper_end_ownership(b->keeper);
    return ERR_OK;
}

/* Sends the fencing deadline again, because the guard must acknowledge it before a promotion. */
static enum err_code resend_guard_deadline(const struct build *b)
{
    keeper_resend_deadline(b->keeper, b->in->now);
    return ERR_OK;
}

/* --- /sync --- */

/* Makes a write of /sync fail if the standby's data directory was replaced since its WAL sender was
 * checked. A member writes a new data ID before it replaces its data (S2). */
static void expect_data_id(const struct build *b, size_t standby)
{
    struct txn_compare compare = { .key = TXN_DATA_ID,
                                   .field = TXN_MOD_REVISION,
                                   .standby = standby,
                                   .at_most = b->in->plan_revision != 0,
                                   .number = b->in->plan_revision };
    const struct peer *peer = view_peer(b->view, b->txn->standbys.name[standby]);
    if (!compare.at_most && peer != NULL)
        compare.number = peer->data_id_revision;
    txn_add_compare(b->txn, compare);
}

static enum err_code write_sync(const struct build *b)
{
    expect_own_leader_key(b);
    put_sync(b, &b->in->step->names);
    b->txn->quorum = (int)b->txn->standbys.n -
                     sync_names_commit_rule(&b->txn->standbys, b->in->step->any).needed;
    for (size_t standby = 0; standby < b->txn->standbys.n; standby++)
        expect_data_id(b, standby);
    if (b->in->step->drops_confirmed && !view_has_confirmed_wal(b->view))
        txn_delete(b->txn, TXN_CONFIRMED);
    if (b->in->step->reserves_timeline)
        put_reserved_timeline(b);
    return ERR_OK;
}

/* Reduces /sync to the standbys that have the shutdown record, and so every commit (S9). */
static enum err_code keep_caught_up_voters_in_sync(const struct build *b)
{
    struct names complete = standbys_with_shutdown_record(b->view);
    /* During a pause only the candidate may acquire the key, so it has to stay a voter. */
    if (complete.n == 0 ||
        (b->view->policy.pause && !names_has(&complete, b->dcs->failover.candidate)))
        return ERR_OK;
    expect_own_leader_key(b);
    put_sync(b, &complete);
    return ERR_OK;
}

static enum err_code delete_sync(const struct build *b)
{
    if (expected_sync_revision(b) == 0)
        return ERR_OK;
    expect_own_leader_key(b);
    txn_expect(b->txn, TXN_SYNC, TXN_MOD_REVISION, expected_sync_revision(b));
    txn_delete(b->txn, TXN_SYNC);
    return ERR_OK;
}

/* Announces that this member replaces its data. Refused while /sync names the member (S2). */
static enum err_code write_data_id(const struct build *b)
{
    if (sync_lists_member(&b->dcs->sync, b->txn->self))
        return refuse_step(b, "cannot replace the data while /sync names this member");
    b->txn->data_id = b->in->data_id;
    txn_expect(b->txn, TXN_SYNC, TXN_MOD_REVISION, b->dcs->sync.mod_revision);
    txn_put(b->txn, TXN_DATA_ID, 0);
    return ERR_OK;
}

static enum err_code request_sync_removal(const struct build *b)
{
    b->op->requests_sync_removal = true;
    return ERR_OK;
}

/* --- other keys --- */

/* Deletes the WAL position that a new primary must contain, for example after a manual failover has
 * given up that WAL (S7). */
static enum err_code delete_confirmed_position(const struct build *b)
{
    if (!b->dcs->confirmed_exists)
        return ERR_OK;
    expect_own_leader_key(b);
    expect_request_if_needed(b);
    txn_delete(b->txn, TXN_CONFIRMED);
    return ERR_OK;
}

static enum err_code clear_failover(const struct build *b)
{
    if (!b->dcs->failover.exists)
        return ERR_OK;
    txn_expect(b->txn, TXN_FAILOVER, TXN_MOD_REVISION, b->dcs->failover.mod_revision);
    txn_put(b->txn, TXN_FAILOVER, 0);
    return ERR_OK;
}

static enum err_code reserve_timeline(const struct build *b)
{
    expect_own_leader_key(b);
    put_reserved_timeline(b);
    return ERR_OK;
}

static enum err_code write_history(const struct build *b)
{
    /* /history does not name the current timeline, which matters once a number was skipped. */
    const struct timeline *own = &b->in->view->pg.timeline;
    uint32_t recorded = b->in->view->dcs.timeline;
    bool skipped = own->n > 0 && own->entries[own->n - 1].tli + 1 != own->tli;
    bool records_timeline = recorded != 0 ? recorded != own->tli : skipped;
    if (!b->in->has_value && !records_timeline)
        return ERR_OK;
    txn_expect(b->txn, TXN_LEADER, TXN_CREATE_REVISION, b->lease->create_revision);
    if (b->in->has_value)
        txn_put(b->txn, TXN_HISTORY, 0);
    b->txn->timeline = own->tli;
    if (records_timeline)
        txn_put(b->txn, TXN_TIMELINE, 0);
    return ERR_OK;
}

static enum err_code write_upgrade(const struct build *b)
{
    return upgrade_build_txn(b->view, b->op->kind, b->txn, b->err);
}

static enum err_code write_upgrade_as_leader(const struct build *b)
{
    if (b->dcs->upgrade.restore.leaderless)
        return write_upgrade(b);
    if (!b->lease->owns_key)
        return refuse_step(b, "this member does not hold the leader key");
    expect_own_leader_key(b);
    return write_upgrade(b);
}

static const struct {
    enum err_code (*build)(const struct build *b);
    bool needs_key;
} builders[STEP_MAX] = {
    [STEP_CREATE_INITIALIZE] = { create_initialize, false },
    [STEP_WRITE_INITIALIZE] = { write_initialize, false },
    [STEP_CLAIM] = { claim_cluster, false },
    [STEP_WRITE_CONFIG] = { write_config, false },
    [STEP_ACQUIRE_KEY] = { acquire_key, false },
    [STEP_GUARD_DEADLINE] = { resend_guard_deadline, false },
    [STEP_ADOPT_KEY] = { adopt_key, false },
    [STEP_RECORD_SUSPENSION] = { set_suspended_flag, false },
    [STEP_CLEAR_SUSPENSION] = { clear_suspended_flag, false },
    [STEP_RELEASE_KEY] = { release_key, true },
    [STEP_RELEASE_LOST_KEY] = { release_lost_key, false },
    [STEP_REVOKE_LEASE] = { revoke_lease, false },
    [STEP_WRITE_SYNC] = { write_sync, true },
    [STEP_NARROW_SYNC] = { keep_caught_up_voters_in_sync, true },
    [STEP_DELETE_SYNC] = { delete_sync, true },
    [STEP_DROP_CONFIRMED] = { delete_confirmed_position, true },
    [STEP_CLEAR_FAILOVER] = { clear_failover, false },
    [STEP_WRITE_DATA_ID] = { write_data_id, false },
    [STEP_REQUEST_SYNC_REMOVAL] = { request_sync_removal, false },
    [STEP_RESERVE_TIMELINE] = { reserve_timeline, true },
    [STEP_WRITE_HISTORY] = { write_history, true },
    [STEP_BEGIN_UPGRADE] = { write_upgrade_as_leader, false },
    [STEP_COMMIT_UPGRADE] = { write_upgrade_as_leader, false },
    [STEP_RECORD_UPGRADE] = { write_upgrade, false },
    [STEP_REVERT_UPGRADE] = { write_upgrade, false },
};

bool dcs_step_handles_kind(enum step_kind kind)
{
    return builders[kind].build != NULL;
}

enum err_code dcs_step_begin(struct dcs_step *op, struct keeper *keeper,
                             const struct dcs_step_input *input, struct err *err)
{
    *op = (struct dcs_step){
        .kind = input->step->kind,
        .deadline = mono_min(input->deadline, mono_add(input->now, STEP_MS)),
        .lease = keeper->lease.id,
    };
    txn_init(&op->txn, input->self);
    const struct build build = { .op = op,
                                 .txn = &op->txn,
                                 .keeper = keeper,
                                 .lease = &keeper->lease,
                                 .in = input,
                                 .view = input->view,
                                 .dcs = &input->view->dcs,
                                 .err = err };
    if (builders[op->kind].needs_key && !keeper->lease.owns_key)
        return refuse_step(&build, "this member does not hold the leader key");
    return builders[op->kind].build(&build);
}

/* --- results --- */

enum err_code dcs_step_applied(const struct dcs_step *op, struct keeper *keeper,
                               struct plan_memory *memory, const struct lease_acquisition *applied,
                               struct err *err)
{
    if (op->kind == STEP_ACQUIRE_KEY && !keeper_key_acquired(keeper, op->lease, applied))
        return err_set(err, ERR_CONFLICT, "the lease was lost while acquiring the leader key");
    if (op->kind == STEP_ADOPT_KEY) {
        struct lease_adoption adoption = op->adoption;
        adoption.mod_revision = applied->revision;
        keeper_key_adopted(keeper, &adoption, applied->now);
    }
    if (op->kind == STEP_WRITE_SYNC)
        memory->sync_mod_revision = applied->revision;
    if (op->kind == STEP_WRITE_SYNC || op->kind == STEP_RESERVE_TIMELINE)
        memory->reserved_timeline = op->txn.timeline;
    if (op->kind == STEP_WRITE_DATA_ID) {
        memory->data_id_revision = applied->revision;
        memory->data_id_at = applied->now;
    }
    if (op->kind == STEP_BEGIN_UPGRADE)
        memory->upgrade_began = memory->pause != 0 ? (struct mono){ memory->pause } : applied->now;
    if (op->kind == STEP_WRITE_CONFIG)
        memory->config_mod_revision = applied->revision;
    return ERR_OK;
}

void dcs_step_failed(const struct dcs_step *op, struct keeper *keeper, enum err_code code,
                     struct mono now)
{
    if (keeper->lease.id != op->lease)
        return;
    /* After a failed release the lease is no longer renewed, so the key expires in any case (L7).
     * The lease is not revoked, because another process with this member's name may have adopted
     * the key under it. */
    if (op->kind == STEP_RELEASE_KEY)
        keeper_discard_lease(keeper, now);
    else if (code == ERR_NOT_FOUND)
        keeper_lease_not_found(keeper, op->lease, now);
    else if (code == ERR_TIMEOUT && op->kind == STEP_ACQUIRE_KEY)
        keeper_revoke_lease(keeper, now); /* If the key was acquired, it ends with the lease. */
}

/* Stops using the lease, because it may end at any time from now on, whatever the reply. */
void dcs_step_revoke_sent(const struct dcs_step *op, struct keeper *keeper, struct mono now)
{
    if (keeper->lease.id == op->lease)
        keeper_discard_lease(keeper, now);
}
