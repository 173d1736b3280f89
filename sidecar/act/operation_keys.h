#pragma once
/* Shares the journal (core/operations/journal.h) through the keys pgvigil/operations/<ID>. Progress
 * is written by the member that acts, and an outcome by the first that knows it. No operation waits
 * for these writes. */
#include <jansson.h>

#include "sidecar/core/machine.h"
#include "sidecar/observe/cluster.h"

enum { OPERATIONS_KEPT = 32 }; /* records in etcd, apart from those that are still advancing */

struct operation_keys;

struct operation_keys *operation_keys_new(struct loop *loop, struct etcd *etcd,
                                          struct cluster *cluster, const struct machine *machine);
struct operation_keys *operation_keys_free(struct operation_keys *keys);

/* Call both in every cycle. The first sends etcd's records to the machine if they have changed. */
void operation_keys_read(struct operation_keys *keys, machine_send_fn *send, void *arg);
void operation_keys_write(struct operation_keys *keys);

/* Returns all known records as a new array, with the latest request first. */
json_t *operation_keys_list(const struct operation_keys *keys);
