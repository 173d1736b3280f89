#pragma once
/* The keys that a standby cluster writes beside its plans.
 *
 * pgvigil/remote copies the standby_cluster section of /config, and outlasts its removal until the
 * cluster has a primary (core/remote/promotion.h). Every data member maintains it. The members that
 * a promotion has dismissed are stored there too, and so end with it.
 *
 * Each member also registers with a data ID, and the leader adds its findings to pgvigil/branches. */
#include "etcd/kv.h"
#include "loop/loop.h"
#include "sidecar/core/view/view.h"
#include "sidecar/observe/cluster.h"

struct remote_key;

struct remote_key *remote_key_new(struct loop *loop, struct etcd *etcd, struct cluster *cluster);
struct remote_key *remote_key_free(struct remote_key *remote);

/* Returns true while the promotion of a standby cluster is waiting. `config` then becomes /config
 * with the copied section restored, under a revision that no real key has. Its value is borrowed
 * until the next call. `remote` may be NULL. */
bool remote_key_restore_standby_section(struct remote_key *remote, const struct view *view,
                                        struct cluster_key *config);

/* Writes or deletes those keys as needed. Called in every cycle, after the decision. */
void remote_key_update(struct remote_key *remote, const struct view *view);
