#pragma once
/* The etcd key pgvigil/confirmed: a WAL position that the synchronous standbys have flushed
 * (S7). */
#include <stdint.h>

#include "base/text.h"
#include "sidecar/core/sync/confirmed.h"

/* Formats the key's next value, or returns false if there is none. See lease_confirmed_fn. */
bool confirmed_key_format(const struct wal_boundaries *boundaries, const struct view *view,
                          struct text *value, int64_t *ret_sync_revision);
