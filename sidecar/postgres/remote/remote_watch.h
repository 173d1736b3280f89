#pragma once
/* What struct postgres knows of a standby cluster's remote. Between its sources only. */
#include <jansson.h>

#include "sidecar/core/view.h"

struct postgres;

struct remote_watch {
    bool leads;       /* the role is standby_leader; it stays so until the promotion is complete */
    json_t *recovery; /* the recovery parameters of standby_cluster; kept until then, too */
    struct tool_call *tool;
    struct mono asked_at;
    struct remote_view coming, told;
};

/* In every cycle, once view->pg is filled: fills view->remote and view->drain. A server that cannot go on has the remote
 * asked for its timeline history. */
void remote_watch_update(struct postgres *postgres, struct view *view);
/* The settings are new. */
void remote_watch_settings(struct postgres *postgres);
void remote_watch_end(struct postgres *postgres);
