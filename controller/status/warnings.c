#include "controller/status/warnings.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/log.h"
#include "base/text.h"

enum { REPEAT_MS = 1800000 }; /* Kubernetes drops an Event after an hour */

/* Returns the entry for this message. A new message replaces the oldest. */
static struct reported_warning *find_or_add(struct warnings *warnings, const char *message)
{
    struct reported_warning *oldest = &warnings->reported[0];
    for (size_t i = 0; i < LIMIT_WARNINGS; i++) {
        struct reported_warning *entry = &warnings->reported[i];
        if (strncmp(entry->text, message, sizeof(entry->text) - 1) == 0)
            return entry;
        if (mono_before(entry->repeat_at, oldest->repeat_at))
            oldest = entry;
    }
    (void)text_copy(oldest->text, sizeof(oldest->text), message);
    oldest->repeat_at = (struct mono){ 0 };
    return oldest;
}

void warnings_report(struct warnings *warnings, const char *reason, const char *format, ...)
{
    char message[LIMIT_LOG_LINE];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(message, sizeof(message), format, arguments);
    va_end(arguments);
    struct reported_warning *entry = find_or_add(warnings, message);
    if (mono_before(clock_mono(), entry->repeat_at))
        return;
    entry->repeat_at = mono_add(clock_mono(), REPEAT_MS);
    log_with(LOG_LEVEL_WARN, (struct log_fields){ .event = reason }, "%s: %s", warnings->topic,
             message);
    const struct kube_event_text event = { .reason = reason, .message = message, .warning = true };
    if (warnings->events != NULL)
        kube_events_add(warnings->events, &event);
}

void warnings_note(const struct warnings *warnings, const char *reason, const char *format, ...)
{
    char message[LIMIT_LOG_LINE];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(message, sizeof(message), format, arguments);
    va_end(arguments);
    log_with(LOG_LEVEL_INFO, (struct log_fields){ .event = reason }, "%s: %s", warnings->topic,
             message);
    if (warnings->events != NULL)
        kube_events_add(warnings->events,
                        &(struct kube_event_text){ .reason = reason, .message = message });
}
