#pragma once
/* Parses the raw key table into etcd's part of the view. cluster.c adds ages, reachability and the
 * state that this process remembers.
 *
 * An unreadable key gets its most restrictive meaning: /sync lets no member enter the leader race,
 * the holder record is not released, and `confirmed` is a position that no member has reached. */
#include "cluster/failover.h"
#include "etcd/table.h"
#include "sidecar/core/view/view.h"

struct parsed_cluster_keys {
    struct dcs_view view;
    struct failover failover; /* includes the scheduled time */
};

/* Parses the keys in `table` into `ret`. Logs once for each version of a key that it cannot
 * read. */
void cluster_view_read(struct etcd_table *table, const char *self, struct parsed_cluster_keys *ret);
