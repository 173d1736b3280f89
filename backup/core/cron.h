#pragma once
/* Schedules in the five-field syntax of crontab(5), in UTC. Times are seconds since 1970. */
#include <stdint.h>

constexpr int64_t CRON_NEVER = INT64_MAX;

/* One bit for each allowed value. A zero-initialized schedule never fires. */
struct cron {
    uint64_t minutes, hours, days, months, weekdays;
    bool either_day; /* both day fields are restricted, so one match is enough */
};

/* Parses a schedule; NULL and "" give one that never fires. Returns false for bad syntax and for a
 * date that does not exist. */
bool cron_parse(const char *text, struct cron *ret_cron);
/* Returns the first scheduled time after `after_s`, or CRON_NEVER. */
int64_t cron_next(const struct cron *cron, int64_t after_s);
