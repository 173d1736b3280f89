#pragma once
/* Repeats the start check while a member runs, so that a broken file does not wait for the next
 * reboot. The result is the alarm restart-would-fail, and the status text of the systemd unit. */
#include "cluster/alarm.h"
#include "loop/loop.h"
#include "settings/config.h"
#include "sidecar/service/systemd.h"

struct start_watch;

/* Everything is borrowed. */
struct start_watch_spec {
    struct loop *loop;
    struct config *const *config; /* the one in force */
    const char *config_path;      /* NULL: only the environment */
    bool witness;
    const struct systemd *systemd;
    /* 0: the files are checked only on request, and then for as long as they have a problem. */
    int64_t interval_ms;
    int64_t recheck_ms; /* the interval while they have one */
};

struct start_watch *start_watch_new(const struct start_watch_spec *spec);
struct start_watch *start_watch_free(struct start_watch *watch);
/* Checks at once, and blocks. Returns the cause, or "". It is valid until control returns to the loop. */
const char *start_watch_check_now(struct start_watch *watch);
void start_watch_add_alarm(const struct start_watch *watch, struct alarms *alarms);
