#pragma once
/* The Linux watchdog API, or the byte protocol of Patroni's `testing` driver on a FIFO. Nothing here blocks.
 * After a failure, errno says why. */
#include <stdbool.h>

struct watchdog_device {
    bool open;
    bool testing;
    int fd;
};

/* Without opening it, which would start it. */
bool watchdog_device_check(const char *path, bool testing);
/* Starts it. Nothing is written to a file that is no watchdog. */
bool watchdog_device_open(struct watchdog_device *device, const char *path, bool testing);
/* Returns the timeout in force, which the driver may have rounded or kept; 0 after a failure. It can count
 * as a ping. */
int watchdog_device_set_timeout(const struct watchdog_device *device, int timeout_s);
bool watchdog_device_ping(const struct watchdog_device *device);
/* Stops and closes it. False: it cannot be stopped (nowayout) and stays open. */
bool watchdog_device_close(struct watchdog_device *device);
