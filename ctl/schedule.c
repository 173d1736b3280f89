/* Parses --scheduled as patronictl does. */
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/clock.h"
#include "cluster/failover.h"
#include "ctl/ctl.h"

/* Appends the local UTC offset that applies at the time in `at`, such as "+02:00". */
static void add_local_zone(struct text *at)
{
    struct wall wall;
    text_add(at, "Z");
    if (iso_parse(text_str(at), &wall) != ISO_OK)
        return;
    time_t seconds = (time_t)(wall.ms / 1000);
    struct tm parts;
    (void)gmtime_r(&seconds, &parts);
    parts.tm_isdst = -1;
    (void)mktime(&parts);
    long minutes = parts.tm_gmtoff / 60;
    at->data[--at->len] = '\0';
    text_addf(at, "%c%02ld:%02ld", minutes < 0 ? '-' : '+', labs(minutes) / 60, labs(minutes) % 60);
}

char *ctl_parse_scheduled_time(const char *argument)
{
    struct wall wall;
    struct text at = text_new(LIMIT_LOG_LINE);
    if (argument != NULL && strcmp(argument, "now") != 0)
        text_add(&at, argument);
    if (iso_parse(text_str(&at), &wall) == ISO_NO_ZONE)
        add_local_zone(&at);
    return text_take(&at);
}

const char *ctl_local_time(char buffer[CTL_LOCAL_TIME_MAX])
{
    time_t now = (time_t)(clock_wall().ms / 1000);
    struct tm local;
    if (localtime_r(&now, &local) == NULL ||
        strftime(buffer, CTL_LOCAL_TIME_MAX, "%Y-%m-%d %H:%M:%S", &local) == 0)
        buffer[0] = '\0';
    return buffer;
}
