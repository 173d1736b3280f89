#pragma once
/* Finds a postmaster that runs on the data directory without being the guard's child
 * (core/pause.h). It is looked for every second while the guard has no child. The probe then
 * queries it for its role. */
#include "sidecar/core/view.h"

struct postgres;

struct unmanaged {
    struct tool_call *tool;
    struct mono check_at;
    bool running;
    bool known; /* the last check succeeded, and is not out of date */
    struct mono valid_until;
};

/* Once per cycle, after view->pg is filled. Sets view->pg.unmanaged and unmanaged_primary. */
void unmanaged_update(struct postgres *postgres, struct view *view);
