#pragma once
/* Keeps the watchdog device armed while a process under a fencing deadline can run code (G4). The
 * device is pinged only on a request from the sidecar, and only if it then expires before the lease
 * does. A zeroed struct means "off". */

#include "base/instant.h"
#include "guard/deadline.h"
#include "guard/proto.h"
#include "guard/watchdog_device.h"

struct watchdog {
    struct proto_watchdog settings;
    bool configured; /* the connected sidecar has sent `settings` */
    struct watchdog_device device;
    bool armed;          /* false with an open device means nowayout: the guard keeps pinging it */
    bool device_changed; /* the settings specify a different device than the open one */
    int asked_s;         /* the timeout last requested from the device */
    int timeout_s;       /* the timeout that the device actually uses */
    struct mono pinged_at;
    struct mono failed_at; /* when arming last failed; 0 if the last attempt succeeded */
    char failure[PROTO_TEXT_MAX];
};

/* Stores new settings, which take effect with the next watchdog_update. */
void watchdog_configure(struct watchdog *watchdog, const struct proto_watchdog *settings);
/* Arms or disarms the device; call on every wake-up. `runs` is true if the child or one of its
 * descendants can run code. */
void watchdog_update(struct watchdog *watchdog, const struct deadline *deadline, bool runs,
                     struct mono now);
/* Pings the armed device on behalf of the sidecar, if it then still expires before the lease. */
void watchdog_feed(struct watchdog *watchdog, const struct deadline *deadline, struct mono now);
/* Returns why the device is unusable, as far as that is known without opening it. Returns NULL if
 * it works or is turned off. */
const char *watchdog_failure_reason(struct watchdog *watchdog, struct mono now);
/* Returns when watchdog_update must next be called even without an event, or MONO_NEVER. */
struct mono watchdog_next_wakeup(const struct watchdog *watchdog);
