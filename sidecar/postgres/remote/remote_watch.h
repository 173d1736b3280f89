#pragma once
/* Tracks the remote primary of a standby cluster. Private to the sources under sidecar/postgres. */
#include <jansson.h>

#include "sidecar/core/view.h"

struct postgres;

struct remote_watch {
    bool leads;       /* the role is standby_leader, until the promotion is complete */
    json_t *recovery; /* standby_cluster's recovery parameters; kept until promotion */
    struct tool_call *tool;
    struct mono queried_at;
    struct remote_view partial, result;
};

/* Call once per cycle, after view->pg is filled. Sets view->remote and view->drain. If the local
 * server cannot continue replication, queries the remote for its timeline history. */
void remote_watch_update(struct postgres *postgres, struct view *view);
/* Call when the settings have changed. */
void remote_watch_settings(struct postgres *postgres);
void remote_watch_end(struct postgres *postgres);
