#pragma once
/* The value of pgvigil/confirmed (S7), which the leader writes with each lease renewal. */
#include <stdbool.h>
#include <stdint.h>

#include "base/text.h"
#include "sidecar/core/confirmed.h"

/* Implements lease_confirmed_fn (act/lease_keeper.h). */
bool confirmed_key_value(const struct wal_boundaries *boundaries, const struct view *view,
                         struct text *value, int64_t *ret_sync_revision);
