#pragma once
/* The Linux watchdog API, or the byte protocol of Patroni's `testing` driver on a FIFO. Nothing
 * here blocks. Functions set errno on failure. */

struct watchdog_device {
    bool open;
    bool testing;
    int fd;
};

/* Checks the file's type and permissions without opening it, which would start the timer. */
bool watchdog_device_check(const char *path, bool testing);
/* Opens the device, which starts its timer. Nothing is written to a file that is not a watchdog. */
bool watchdog_device_open(struct watchdog_device *device, const char *path, bool testing);
/* Returns the effective timeout, since the driver may round or ignore the value, or 0 on failure.
 * The driver may treat this call as a ping. */
int watchdog_device_set_timeout(const struct watchdog_device *device, int timeout_s);
bool watchdog_device_ping(const struct watchdog_device *device);
/* Stops and closes the device. Returns false and leaves it open if it cannot be stopped
 * (nowayout). */
bool watchdog_device_close(struct watchdog_device *device);
