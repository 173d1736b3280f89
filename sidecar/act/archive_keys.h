#pragma once
/* Carries the WAL archive's ledger and reports (cluster/archive.h) between etcd and the
 * archiver. */
#include "sidecar/act/publish.h"
#include "sidecar/observe/cluster.h"
#include "sidecar/postgres/postgres.h"

/* Called in every cycle. */
void archive_keys_exchange(struct archiver *archiver, const struct cluster *cluster,
                           const struct view *view, struct publish *publish);
