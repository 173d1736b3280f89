#include "cluster/alarm.h"

#include <stdarg.h>
#include <stdio.h>

#include "base/text.h"

void alarm_raise(struct alarms *alarms, enum alarm_code code, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    (void)vsnprintf(alarms->message[code], ALARM_TEXT_MAX, format, args);
    va_end(args);
    text_make_printable(alarms->message[code]);
}

void alarm_clear(struct alarms *alarms, enum alarm_code code)
{
    alarms->message[code][0] = '\0';
}

bool alarm_active(const struct alarms *alarms, enum alarm_code code)
{
    return alarms->message[code][0] != '\0';
}

const char *alarm_name(enum alarm_code code)
{
#define ALARM_NAME(name, text) [ALARM_##name] = (text),
    static const char *const names[] = { ALARM_CODES(ALARM_NAME) };
    return names[code];
}

const char *alarm_most_urgent_message(const struct alarms *alarms)
{
    for (enum alarm_code code = 0; code < ALARM_MAX; code++)
        if (alarm_active(alarms, code))
            return alarms->message[code];
    return NULL;
}
