#pragma once
/* Finds a postmaster that runs on the data directory without being the guard's child (core/pause.h). It is
 * looked for only in pause, while the guard has no child. The probe then queries it, for display. */
#include "sidecar/core/view.h"

struct postgres;

struct unmanaged {
    struct tool_call *tool;
    struct mono ask_at;
    bool running;
};

/* Once per cycle, after view->pg is filled. Sets view->pg.unmanaged and unmanaged_primary. */
void unmanaged_update(struct postgres *postgres, struct view *view);
