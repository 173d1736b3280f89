#pragma once
/* When to request checkpoints around a takeover (design part 6). Pure. */
#include <stdbool.h>
#include <stdint.h>

#include "sidecar/core/view.h"

enum {
    CHECKPOINT_ROUNDS_MAX = 4,
    CHECKPOINT_SHORT_MS = 150,       /* little is dirtied while such a round runs */
    CHECKPOINT_POSTPONED_MS = 15000, /* after a promotion, for a standby to join first */
};

/* Before a planned stop. Clients wait for the shutdown checkpoint, which writes what was dirtied during
 * the last round. `rounds` are done; the last took `last_ms`, and the one before it `previous_ms`. */
bool checkpoint_repeats(unsigned rounds, int64_t previous_ms, int64_t last_ms);

/* Is a promoted primary to request its first checkpoint now? */
bool checkpoint_is_due(const struct view *view);
