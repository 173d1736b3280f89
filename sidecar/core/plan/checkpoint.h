#pragma once
/* Decides when to request checkpoints before a planned stop and after a promotion. */
#include <stdint.h>

#include "sidecar/core/view/view.h"

enum {
    CHECKPOINT_ROUNDS_MAX = 4,
    CHECKPOINT_SHORT_MS = 150, /* few pages are dirtied during so short a checkpoint */
    /* the longest wait for a synchronous standby after a promotion */
    CHECKPOINT_POSTPONED_MS = 15000,
};

/* Should the checkpoint before a planned stop be repeated? Clients wait for the shutdown
 * checkpoint, which writes the pages that were dirtied during the previous one. `rounds`
 * checkpoints are done; the last took `last_ms`, and the one before it `previous_ms`. */
bool checkpoint_should_repeat(unsigned rounds, int64_t previous_ms, int64_t last_ms);

/* Should a newly promoted primary request its first checkpoint now? */
bool checkpoint_is_due(const struct view *view);
