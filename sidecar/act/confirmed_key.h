#pragma once
/* The value of pgvigil/confirmed (S7), which the leader writes with each lease renewal. */
#include <stdbool.h>
#include <stdint.h>

#include "base/text.h"
#include "sidecar/core/view.h"

struct confirmed_key;

struct confirmed_key *confirmed_key_new(void);
struct confirmed_key *confirmed_key_free(struct confirmed_key *key);
/* Records the newest known record boundary of the local WAL, or LSN_NONE. The leader calls it in
 * every cycle. */
void confirmed_key_note_boundary(struct confirmed_key *key, lsn_t boundary);
/* Implements lease_confirmed_fn (act/lease_keeper.h). */
bool confirmed_key_value(const struct confirmed_key *key, const struct view *view,
                         struct text *value, int64_t *ret_sync_revision);
