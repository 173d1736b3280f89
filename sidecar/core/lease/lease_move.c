#include "sidecar/core/lease/lease_move.h"

/* May an unanswered move of the leader key still be applied? It may while the new lease exists. */
static bool move_is_in_doubt(const struct lease_move *move, struct mono now)
{
    return move->lease_id != 0 && mono_before(now, mono_add(move->granted, 2 * move->ttl_ms));
}

static bool lease_is_held_beyond(const struct lease *lease, struct mono end)
{
    return mono_before(end, lease->held_until);
}

bool lease_move_begin(struct lease_move *move, const struct lease *lease,
                      const struct lease_holder *holder, int64_t length_ms, struct mono now)
{
    if (!lease->owns_key || move->granting || move->sending || move_is_in_doubt(move, now))
        return false;
    /* While fencing is suspended, or about to be, the holder record must not change (L8). */
    if (lease->fencing_suspended || !holder->exists || holder->fencing_suspended)
        return false;
    move->holder_revision = holder->mod_revision;
    move->race = holder->race;
    move->granting =
        lease_is_held(lease, now) && !lease_is_held_beyond(lease, mono_add(now, length_ms));
    return move->granting;
}

bool lease_move_granted(struct lease_move *move, const struct lease *lease, int64_t id,
                        int64_t ttl_ms, struct mono sent)
{
    move->granting = false;
    move->ttl_ms = ttl_ms;
    move->granted = sent;
    move->sending = lease->owns_key && !lease_is_held_beyond(lease, mono_add(sent, ttl_ms));
    move->lease_id = move->sending ? id : 0;
    return move->sending;
}

void lease_move_txn(const struct lease_move *move, const struct lease *lease, struct txn *txn)
{
    txn_expect(txn, TXN_LEADER, TXN_CREATE_REVISION, lease->create_revision);
    txn_expect(txn, TXN_LEADER, TXN_MOD_REVISION, lease->mod_revision);
    txn_expect(txn, TXN_LEADER, TXN_LEASE, lease->id);
    /* Must not overwrite the record of a fencing suspension (L8). */
    txn_expect(txn, TXN_HOLDER, TXN_MOD_REVISION, move->holder_revision);
    txn_put(txn, TXN_LEADER, move->lease_id);
    txn_put_holder(txn, move->lease_id, TXN_NO_FLAG);
    txn->holder.race = move->race;
}

bool lease_move_was_applied(const struct lease_move *move, const struct lease *lease,
                            const struct lease_renewal *renewal)
{
    return renewal->complete && lease->owns_key && move->lease_id != 0 && renewal->key_exists &&
           renewal->key_lease == move->lease_id &&
           renewal->key_create_revision == lease->create_revision;
}

void lease_move_finish(struct lease_move *move, struct lease *lease, int64_t revision)
{
    lease->id = move->lease_id;
    lease->mod_revision = revision;
    /* The lease counts as held only for as long as both the old and the new one allow. */
    lease->held_until = mono_min(lease->held_until, mono_add(move->granted, move->ttl_ms));
    *move = (struct lease_move){ 0 };
}
