#pragma once
/* What the files of the etcd model share. */
#include "tests/sim/sim.h"

bool member_up(const struct sim *sim, int m);
/* Both ways. */
bool members_talk(const struct sim *sim, int a, int b);
bool member_stuck(const struct sim *sim, int m);
/* The leader of the highest term, with a quorum around it. */
bool dcs_has_quorum(const struct sim *sim, int leader);
void dcs_answer(struct sim *sim, uint32_t slot, int leader);
void dcs_watch_send(struct sim *sim, int to);
void dcs_commit_pending(struct sim *sim);
void dcs_deliver_held(struct sim *sim);

/* dcs_apply.c: the keys. ERR_CONFLICT: a comparison failed. ERR_NOT_FOUND: the lease of a put is gone. */
enum err_code dcs_apply(struct sim *sim, const struct request *request);
enum err_code dcs_put_member(struct sim *sim, const struct request *request);
bool dcs_compares_hold(const struct kv *kv, const struct txn *txn);
/* The state in `kv` of a key that the request writes. */
struct txn_found dcs_found(const struct kv *kv, const struct request *request,
                           const struct txn_write *write);
void dcs_revoke(struct sim *sim, int64_t lease);
/* dcs_raft.c: what is committed reaches those whom the leader reaches. */
void dcs_replicate(struct sim *sim, int leader);
