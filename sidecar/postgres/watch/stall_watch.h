#pragma once
/* Collects the facts for stall detection (H1). A healthy server costs one test connection and login every 0.3
 * ttl. Test writes and test commits are made only when the probe's samples suggest a stall. */
#include "sidecar/postgres/access/login_check.h"

struct stall_watch;

struct stall_watch *stall_watch_new(const struct pg_server *server, const struct conf_role *role,
                                    struct login_check *login);
struct stall_watch *stall_watch_free(struct stall_watch *watch);

/* Call after each probe round. Samples its result, and starts the stall tests that are due. */
void stall_watch_probed(struct stall_watch *watch);
/* Once per cycle, after view->pg is filled. Sets view->pg.stall. */
void stall_watch_update(struct stall_watch *watch, struct view *view);
