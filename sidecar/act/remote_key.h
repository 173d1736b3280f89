#pragma once
/* pgvigil/remote: a copy of the section standby_cluster, which outlasts its removal from /config
 * until the cluster has a primary (core/promotion.h). Every data member keeps it up to date. */
#include "etcd/kv.h"
#include "loop/loop.h"
#include "sidecar/core/view.h"
#include "sidecar/observe/cluster.h"

struct remote_key;

struct remote_key *remote_key_new(struct loop *loop, struct etcd *etcd, struct cluster *cluster);
struct remote_key *remote_key_free(struct remote_key *remote);

/* Returns true while the promotion of a standby cluster is waiting. `config` then becomes /config
 * with the copied section restored, under a revision that no real key has. Its value is borrowed
 * until the next call. `remote` may be NULL. */
bool remote_key_apply(struct remote_key *remote, const struct view *view,
                      struct cluster_key *config);

/* Writes or deletes the key. Called in every cycle, after the decision. */
void remote_key_update(struct remote_key *remote, const struct view *view);
