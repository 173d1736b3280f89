#pragma once
/* What the files of the etcd model share. */
#include "tests/sim/sim.h"

bool member_up(const struct sim *sim, int m);
/* Both ways. */
bool members_talk(const struct sim *sim, int a, int b);
bool member_stuck(const struct sim *sim, int m);
/* The leader of the highest term, with a quorum around it. */
bool store_has_quorum(const struct sim *sim, int leader);
void store_answer(struct sim *sim, uint32_t slot, int leader);
void store_watch_send(struct sim *sim, int to);
void store_commit_pending(struct sim *sim);
void store_deliver_held(struct sim *sim);

/* dcs_apply.c: the keys. ERR_CONFLICT: a comparison failed. ERR_NOT_FOUND: the lease of a put is gone. */
enum err_code store_apply(struct sim *sim, const struct request *request);
enum err_code store_put_member(struct sim *sim, const struct request *request);
bool store_compares_hold(const struct kv *kv, const struct txn *txn);
/* The state in `kv` of a key that the request writes. */
struct txn_found store_found(const struct kv *kv, const struct request *request,
                             const struct txn_write *write);
void store_revoke(struct sim *sim, int64_t lease);
/* dcs_raft.c: what is committed reaches those whom the leader reaches. */
void store_replicate(struct sim *sim, int leader);
