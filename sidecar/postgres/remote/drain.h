#pragma once
/* Checks that a standby leader has all WAL before its promotion (core/promotion.h). It asks the
 * remote for its WAL position, and then searches for the end of the archive
 * (core/archive_end.h). */
#include "sidecar/core/archive_end.h"
#include "sidecar/core/view.h"

struct postgres;

struct drain {
    struct tool_call *tool;
    struct drain_view seen;
    struct mono not_before;
    uint64_t system_id;
    uint32_t tli;
    lsn_t position;
    struct mono moved_at, advanced_at;
    bool searching;
    struct archive_end search;
    unsigned timeouts; /* fetches that took too long; each doubles the limit */
};

/* Once per cycle, after view->pg is filled. Sets view->drain. */
void drain_update(struct postgres *postgres, struct view *view);
