#pragma once
/* Periodically sends the watchdog settings to the guard. While the device is armed each request is
 * also a ping, and the reply reports whether the device works (G4). Nothing is sent while the mode
 * is off. */
#include "settings/config.h"
#include "sidecar/core/view/view.h"
#include "sidecar/guard_client/guard_client.h"

struct watchdog_link;

/* `changed` is called when the device's error message changes. The loop must not run between
 * freeing this and freeing `client`. */
struct watchdog_link *watchdog_link_new(struct loop *loop, struct guard_client *client,
                                        loop_fn *changed, void *arg);
struct watchdog_link *watchdog_link_free(struct watchdog_link *link);

/* Sends changed settings, and sets the watchdog's fields of view->guard. Call in every cycle. */
void watchdog_link_update(struct watchdog_link *link, const struct config_watchdog *config,
                          struct view *view);
/* Returns why the device does not work, or "" if it works or is off. */
const char *watchdog_link_error(const struct watchdog_link *link);
