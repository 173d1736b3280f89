#include "sidecar/guard_client/watchdog_link.h"

#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "sidecar/core/lease/watchdog.h"
#include "sidecar/guard_client/guard_client_internal.h"

enum {
    /* Ping interval while armed. It is short so that the device does not expire before a leader
     * that cannot renew its lease has demoted itself (L2), which disarms the device. */
    ARMED_MS = 200,
    CHECK_MS = 2000,
};

static_assert((int)CONFIG_WATCHDOG_DEVICE_MAX <= (int)PROTO_DEVICE_MAX, "a valid path must fit");

struct watchdog_link {
    struct guard_client *client;
    loop_fn *changed;
    void *arg;
    struct source *timer;
    struct proto_watchdog settings;
    bool connected, armed; /* as of the last cycle */
    unsigned losses;
    char last_error[PROTO_TEXT_MAX];
};

static void set_last_error(struct watchdog_link *link, const char *last_error)
{
    if (strcmp(link->last_error, last_error) == 0)
        return;
    (void)text_copy(link->last_error, sizeof(link->last_error), last_error);
    if (last_error[0] != '\0' && link->settings.mode == PROTO_WATCHDOG_AUTOMATIC)
        log_warn("watchdog: %s; continuing without it because watchdog.mode is automatic",
                 last_error);
    link->changed(link->arg);
}

static void on_reply(void *arg, enum err_code code, const struct err *err)
{
    struct watchdog_link *link = arg;
    if (link->settings.mode == PROTO_WATCHDOG_OFF) {
        set_last_error(link, "");
        return;
    }
    if (code == ERR_OK || code == ERR_SYSTEM || code == ERR_INVALID)
        set_last_error(link, code == ERR_OK ? "" : err->text);
    source_arm_in(link->timer,
                  guard_client_status(link->client)->watchdog_armed ? ARMED_MS : CHECK_MS);
}

static void send_settings(void *arg)
{
    struct watchdog_link *link = arg;
    source_disarm(link->timer);
    request_send_watchdog_settings(link->client, &link->settings, on_reply, link);
}

static struct proto_watchdog settings_from_config(const struct config_watchdog *config,
                                                  const struct policy *policy)
{
    struct proto_watchdog settings = { .mode = PROTO_WATCHDOG_OFF };
    if (config->mode == CONFIG_WATCHDOG_OFF)
        return settings;
    settings.mode = config->mode == CONFIG_WATCHDOG_REQUIRED ? PROTO_WATCHDOG_REQUIRED
                                                             : PROTO_WATCHDOG_AUTOMATIC;
    settings.testing = config->driver == CONFIG_WATCHDOG_TESTING;
    settings.timeout_s = watchdog_timeout_s(policy, config->safety_margin_s);
    settings.slack_ms = watchdog_slack_ms(policy);
    (void)text_copy(settings.device, sizeof(settings.device), config->device);
    return settings;
}

void watchdog_link_update(struct watchdog_link *link, const struct config_watchdog *config,
                          struct view *view)
{
    const struct guard_status *status = guard_client_status(link->client);
    const struct proto_watchdog settings = settings_from_config(config, &view->policy);
    bool status_changed = link->connected != status->connected ||
                          link->losses != status->disconnect_count ||
                          link->armed != status->watchdog_armed;
    bool due = memcmp(&link->settings, &settings, sizeof(settings)) != 0 ||
               (status_changed && settings.mode != PROTO_WATCHDOG_OFF);
    link->settings = settings;
    link->connected = status->connected;
    link->losses = status->disconnect_count;
    link->armed = status->watchdog_armed;
    if (due)
        send_settings(link);
    bool required = settings.mode == PROTO_WATCHDOG_REQUIRED;
    view->guard.watchdog_failed = required && link->last_error[0] != '\0';
    view->guard.watchdog_unarmed = required && !status->watchdog_armed;
}

const char *watchdog_link_error(const struct watchdog_link *link)
{
    return link->last_error;
}

struct watchdog_link *watchdog_link_new(struct loop *loop, struct guard_client *client,
                                        loop_fn *changed, void *arg)
{
    struct watchdog_link *link = mem_struct(struct watchdog_link);
    link->client = client;
    link->changed = changed;
    link->arg = arg;
    link->timer = loop_timer(loop, send_settings, link);
    return link;
}

struct watchdog_link *watchdog_link_free(struct watchdog_link *link)
{
    if (link == NULL)
        return NULL;
    source_free(link->timer);
    free(link);
    return NULL;
}
