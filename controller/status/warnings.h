#pragma once
/* Reports a lasting problem in the log and as a Warning Event: at once, and again before Kubernetes
 * drops the Event. Callers report it each time that they see it. */
#include "base/instant.h"
#include "controller/kube/events.h"

enum { LIMIT_WARNINGS = 32 };

struct warnings {
    struct kube_events *events; /* NULL if no Events are written */
    const char *topic;          /* the prefix in the log; static */
    struct reported_warning {
        char text[LIMIT_REASON]; /* the beginning of the message */
        struct mono repeat_at;
    } reported[LIMIT_WARNINGS];
};

void warnings_report(struct warnings *warnings, const char *reason, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Reports something that has happened, once, as a Normal Event. */
void warnings_note(const struct warnings *warnings, const char *reason, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
