#include "guard/watchdog.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "guard/os.h"

enum {
    RETRY_MS = 1000,
    /* How long a failure to arm the device is reported. Meanwhile, a member that requires the
     * watchdog does not try to become the leader. */
    FAILURE_MS = 30000,
};

void watchdog_configure(struct watchdog *watchdog, const struct proto_watchdog *settings)
{
    if (strcmp(watchdog->settings.device, settings->device) != 0 ||
        watchdog->settings.testing != settings->testing) {
        watchdog->device_changed = watchdog->device.open;
        watchdog->failed_at = (struct mono){ 0 };
    }
    watchdog->settings = *settings;
}

static void disarm(struct watchdog *watchdog)
{
    bool was_armed = watchdog->armed;
    watchdog->armed = false;
    if (!watchdog_device_close(&watchdog->device))
        os_log(
            "the watchdog cannot be stopped (nowayout); the machine resets when the guard exits");
    else if (was_armed)
        os_log("disarmed the watchdog");
}

static void record_arm_failure(struct watchdog *watchdog, struct mono now, const char *why)
{
    char text[PROTO_TEXT_MAX];
    (void)snprintf(text, sizeof(text), "cannot arm %.128s: %.100s", watchdog->settings.device, why);
    if (watchdog->failed_at.ms == 0 || strcmp(text, watchdog->failure) != 0)
        os_log("%s", text);
    memcpy(watchdog->failure, text, sizeof(text));
    watchdog->failed_at = now;
    if (watchdog->device.open && watchdog->armed)
        disarm(watchdog);
}

/* Returns the whole seconds until the machine must be down, just before the lease ends. */
static int64_t seconds_left(const struct watchdog *watchdog, const struct deadline *deadline,
                            struct mono now)
{
    return deadline->is_set ? (mono_diff(deadline->at, now) + watchdog->settings.slack_ms) / 1000
                            : 0;
}

/* Sets the device's timeout to the configured one, or to what remains of the lease if that is less;
 * it is then raised after the next renewal. Returns false if the device was disarmed. */
static bool adjust_timeout(struct watchdog *watchdog, int64_t left_s, struct mono now)
{
    int full_s = watchdog->settings.timeout_s;
    int wanted_s = left_s < full_s ? (int)left_s : full_s;
    if (wanted_s <= watchdog->asked_s && full_s >= watchdog->asked_s)
        return true;
    int former_s = watchdog->timeout_s;
    watchdog->asked_s = wanted_s;
    watchdog->timeout_s = watchdog_device_set_timeout(&watchdog->device, wanted_s);
    if (watchdog->timeout_s <= 0) {
        record_arm_failure(watchdog, now, strerror(errno));
    } else if (watchdog->timeout_s > left_s && watchdog->timeout_s != former_s) {
        char why[96];
        (void)snprintf(why, sizeof(why), "its timeout of %d s is longer than the lease; raise ttl",
                       watchdog->timeout_s);
        record_arm_failure(watchdog, now, why);
    }
    return watchdog->armed;
}

void watchdog_feed(struct watchdog *watchdog, const struct deadline *deadline, struct mono now)
{
    int64_t left_s = seconds_left(watchdog, deadline, now);
    if (!watchdog->armed || left_s < 1 || !adjust_timeout(watchdog, left_s, now) ||
        watchdog->timeout_s > left_s)
        return;
    if (watchdog_device_ping(&watchdog->device))
        watchdog->pinged_at = now;
    else
        record_arm_failure(watchdog, now, strerror(errno));
}

static void arm(struct watchdog *watchdog, const struct deadline *deadline, struct mono now)
{
    const struct proto_watchdog *settings = &watchdog->settings;
    bool in_backoff = watchdog->failed_at.ms != 0 && mono_diff(now, watchdog->failed_at) < RETRY_MS;
    if (in_backoff || seconds_left(watchdog, deadline, now) < 1)
        return;
    if (!watchdog->device.open &&
        !watchdog_device_open(&watchdog->device, settings->device, settings->testing != 0)) {
        record_arm_failure(watchdog, now,
                           errno == ENOTTY ? "not a watchdog device" : strerror(errno));
        return;
    }
    watchdog->armed = true;
    watchdog->asked_s = watchdog->timeout_s = 0;
    watchdog_feed(watchdog, deadline, now);
    if (!watchdog->armed)
        return;
    watchdog->failed_at = (struct mono){ 0 };
    os_log("armed the watchdog with a timeout of %d s", watchdog->timeout_s);
}

void watchdog_update(struct watchdog *watchdog, const struct deadline *deadline, bool runs,
                     struct mono now)
{
    bool needed = watchdog->settings.mode != PROTO_WATCHDOG_OFF && runs &&
                  (deadline->is_set || deadline->passed);
    if (watchdog->armed && (!needed || watchdog->device_changed))
        disarm(watchdog);
    watchdog->device_changed = false;
    if (needed && !watchdog->armed)
        arm(watchdog, deadline, now);
    if (!mono_before(now, watchdog_next_wakeup(watchdog))) {
        (void)watchdog_device_ping(&watchdog->device);
        watchdog->pinged_at = now;
    }
}

struct mono watchdog_next_wakeup(const struct watchdog *watchdog)
{
    if (watchdog->armed || !watchdog->device.open)
        return MONO_NEVER;
    return mono_add(watchdog->pinged_at, watchdog->timeout_s > 1 ? watchdog->timeout_s * 250 : 250);
}

const char *watchdog_failure_reason(struct watchdog *watchdog, struct mono now)
{
    const struct proto_watchdog *settings = &watchdog->settings;
    if (settings->mode == PROTO_WATCHDOG_OFF || watchdog->armed)
        return NULL;
    if (watchdog->failed_at.ms != 0 && mono_diff(now, watchdog->failed_at) < FAILURE_MS)
        return watchdog->failure;
    if (watchdog_device_check(settings->device, settings->testing != 0))
        return NULL;
    (void)snprintf(watchdog->failure, sizeof(watchdog->failure), "cannot use %.128s: %s",
                   settings->device, errno == ENOTTY ? "not a watchdog device" : strerror(errno));
    return watchdog->failure;
}
