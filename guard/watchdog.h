#pragma once
/* G4: the watchdog device is armed while a process under a deadline can run code. It is pinged for the
 * sidecar's requests only, and only if it then expires before the lease does. All zero is "off". */
#include <stdbool.h>

#include "base/instant.h"
#include "guard/deadline.h"
#include "guard/proto.h"
#include "guard/watchdog_device.h"

struct watchdog {
    struct proto_watchdog settings;
    bool named; /* by the sidecar that is connected */
    struct watchdog_device device;
    bool armed;    /* an open device that is not armed cannot be stopped, and is pinged freely */
    bool moved;    /* the settings name another device than the open one */
    int asked_s;   /* the last timeout that was requested of the device, */
    int timeout_s; /* and the one in force */
    struct mono pinged_at;
    struct mono failed_at; /* 0: the last attempt to arm it succeeded */
    char failure[PROTO_TEXT_MAX];
};

/* Takes effect with the next watchdog_follow. */
void watchdog_configure(struct watchdog *watchdog, const struct proto_watchdog *settings);
/* On every wake-up: arms or disarms. `runs`: a process of the child's tree can run code. */
void watchdog_follow(struct watchdog *watchdog, const struct deadline *deadline, bool runs,
                     struct mono now);
/* The sidecar is alive. */
void watchdog_feed(struct watchdog *watchdog, const struct deadline *deadline, struct mono now);
/* Why the device does not work, as far as that is known without starting it; NULL: it works or is off. */
const char *watchdog_trouble(struct watchdog *watchdog, struct mono now);
/* When watchdog_follow is due without any other event; MONO_NEVER: it is not. */
struct mono watchdog_next(const struct watchdog *watchdog);
