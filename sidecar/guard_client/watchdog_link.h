#pragma once
/* Tells the guard the watchdog's settings, again and again: each request is a ping while the device is
 * armed, and its reply says whether the device works (G4). Nothing is sent while the mode is off. */
#include "settings/config.h"
#include "sidecar/core/view.h"
#include "sidecar/guard_client/guard_client.h"

struct watchdog_link;

/* `changed`: the trouble has changed. The loop must not run between freeing this and freeing `client`. */
struct watchdog_link *watchdog_link_new(struct loop *loop, struct guard_client *client,
                                        loop_fn *changed, void *arg);
struct watchdog_link *watchdog_link_free(struct watchdog_link *link);

/* In every cycle. Reads view->policy, and sets the watchdog's fields of view->guard. */
void watchdog_link_observe(struct watchdog_link *link, const struct config_watchdog *config,
                           struct view *view);
/* Why the device does not work; "": it does, or it is off. The pointer is valid as long as the link. */
const char *watchdog_link_trouble(const struct watchdog_link *link);
