#include "sidecar/core/plan/txn.h"

#include <assert.h>

#include "base/text.h"

void txn_init(struct txn *txn, const char *self)
{
    *txn = (struct txn){ .n_compares = 0 };
    (void)text_copy(txn->self, sizeof(txn->self), self);
}

void txn_add_compare(struct txn *txn, struct txn_compare compare)
{
    assert(txn->n_compares < TXN_COMPARES_MAX);
    txn->compares[txn->n_compares++] = compare;
}

void txn_expect(struct txn *txn, enum txn_key key, enum txn_field field, int64_t number)
{
    txn_add_compare(txn, (struct txn_compare){ .key = key, .field = field, .number = number });
}

static void add_write(struct txn *txn, struct txn_write write)
{
    assert(txn->n_writes < TXN_WRITES_MAX);
    txn->writes[txn->n_writes++] = write;
}

void txn_put(struct txn *txn, enum txn_key key, int64_t lease)
{
    add_write(txn, (struct txn_write){ .key = key, .lease = lease });
}

void txn_delete(struct txn *txn, enum txn_key key)
{
    add_write(txn, (struct txn_write){ .key = key, .deletes = true });
}

void txn_put_holder(struct txn *txn, int64_t lease_id, enum txn_holder_flag flag)
{
    txn->holder = (struct lease_holder){ .lease_id = lease_id,
                                         .released = flag == TXN_RELEASED,
                                         .fencing_suspended = flag == TXN_SUSPENDED };
    (void)text_copy(txn->holder.name, sizeof(txn->holder.name), txn->self);
    txn_put(txn, TXN_HOLDER, 0);
}

void txn_put_renewal_record(struct txn *txn, const struct lease *lease, struct mono now)
{
    txn->renewal_record.lease = *lease;
    txn->renewal_record.at = now;
    txn_put(txn, TXN_RENEWED, 0);
}

void txn_add_renewal(struct txn *txn, const struct lease *lease, struct mono now)
{
    txn_expect(txn, TXN_LEADER, TXN_CREATE_REVISION, lease->create_revision);
    txn_expect(txn, TXN_LEADER, TXN_LEASE, lease->id);
    txn_put_renewal_record(txn, lease, now);
}

void txn_put_confirmed_position(struct txn *txn, int64_t sync_revision, int64_t confirmed_revision)
{
    txn_expect(txn, TXN_SYNC, TXN_MOD_REVISION, sync_revision);
    txn_expect(txn, TXN_CONFIRMED, TXN_MOD_REVISION, confirmed_revision);
    txn_put(txn, TXN_CONFIRMED, 0);
}

void txn_put_failsafe(struct txn *txn, const struct lease *lease, int64_t failsafe_revision)
{
    txn_expect(txn, TXN_LEADER, TXN_CREATE_REVISION, lease->create_revision);
    txn_expect(txn, TXN_FAILSAFE, TXN_MOD_REVISION, failsafe_revision);
    txn_expect(txn, TXN_LEADER, TXN_MOD_REVISION, lease->mod_revision);
    txn_put(txn, TXN_FAILSAFE, 0);
}
