#include "backup/core/cron.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

/* SEARCH_DAYS is long enough to find a 29 February that falls on a given weekday. */
enum { DAY_MINUTES = 24 * 60, SEARCH_DAYS = 41 * 366 };

struct field {
    long min, max;
    const char *names; /* three letters each, starting at `min` */
};

static bool read_value(const char **at, struct field field, long *ret_value)
{
    for (size_t i = 0; field.names[3 * i] != '\0'; i++)
        if (strncasecmp(*at, field.names + 3 * i, 3) == 0) {
            *at += 3;
            *ret_value = field.min + (long)i;
            return true;
        }
    size_t digits = strspn(*at, "0123456789");
    *ret_value = strtol(*at, NULL, 10);
    *at += digits;
    return digits > 0 && *ret_value >= field.min && *ret_value <= field.max;
}

static bool skip_char(const char **at, char c)
{
    bool found = **at == c;
    *at += found;
    return found;
}

/* Parses one list item into `bits`: "*", "5" or "1-5", each with an optional "/step". */
static bool read_item(const char **at, struct field field, uint64_t *bits)
{
    long from = field.min, to = field.max, step = 1;
    if (!skip_char(at, '*')) {
        if (!read_value(at, field, &from))
            return false;
        if (**at != '/')
            to = from;
        if (skip_char(at, '-') && !read_value(at, field, &to))
            return false;
    }
    if (skip_char(at, '/') && !read_value(at, (struct field){ 1, 99, "" }, &step))
        return false;
    for (long value = from; value <= to; value += step)
        *bits |= UINT64_C(1) << value;
    return from <= to;
}

static bool read_field(const char **at, struct field field, uint64_t *bits, bool *ret_star)
{
    *ret_star = **at == '*';
    do {
        if (!read_item(at, field, bits))
            return false;
    } while (skip_char(at, ','));
    size_t blanks = strspn(*at, " \t");
    *at += blanks;
    return blanks > 0 || **at == '\0';
}

static const char *expand_alias(const char *text)
{
    static const char *const names[][2] = {
        { "@hourly", "0 * * * *" },   { "@daily", "0 0 * * *" },   { "@midnight", "0 0 * * *" },
        { "@weekly", "0 0 * * 0" },   { "@monthly", "0 0 1 * *" }, { "@yearly", "0 0 1 1 *" },
        { "@annually", "0 0 1 1 *" },
    };
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
        if (strcmp(text, names[i][0]) == 0)
            return names[i][1];
    return text + strspn(text, " \t");
}

bool cron_parse(const char *text, struct cron *ret_cron)
{
    static const struct field fields[] = { { 0, 59, "" },
                                           { 0, 23, "" },
                                           { 1, 31, "" },
                                           { 1, 12, "janfebmaraprmayjunjulaugsepoctnovdec" },
                                           { 0, 7, "sunmontuewedthufrisat" } };
    struct cron cron = { .minutes = 0 };
    uint64_t *bits[] = { &cron.minutes, &cron.hours, &cron.days, &cron.months, &cron.weekdays };
    bool star[5];
    if (text == NULL || text[0] == '\0') {
        *ret_cron = cron;
        return true;
    }
    const char *at = expand_alias(text);
    for (size_t i = 0; i < 5; i++)
        if (!read_field(&at, fields[i], bits[i], &star[i]))
            return false;
    cron.weekdays |= cron.weekdays >> 7; /* 7 is Sunday, too */
    cron.either_day = !star[2] && !star[4];
    if (*at != '\0' || cron_next(&cron, 0) == CRON_NEVER)
        return false;
    *ret_cron = cron;
    return true;
}

static bool has_bit(uint64_t bits, int64_t value)
{
    return (bits >> value & 1) != 0;
}

/* True if the schedule includes `day`, counted in days since 1970. The date conversion lets years
 * begin in March, which puts the leap day last. */
static bool fires_on_day(const struct cron *cron, int64_t day)
{
    int64_t of_era = (day + 719468) % 146097;
    int64_t year = (of_era - of_era / 1460 + of_era / 36524 - of_era / 146096) / 365;
    int64_t of_year = of_era - (365 * year + year / 4 - year / 100);
    int64_t month = (5 * of_year + 2) / 153;
    bool date = has_bit(cron->days, of_year - (153 * month + 2) / 5 + 1);
    bool weekday = has_bit(cron->weekdays, (day + 4) % 7);
    return has_bit(cron->months, (month + 2) % 12 + 1) &&
           (cron->either_day ? date || weekday : date && weekday);
}

int64_t cron_next(const struct cron *cron, int64_t after_s)
{
    int64_t first = after_s / 60 + 1, minute = first % DAY_MINUTES;
    if (cron->minutes == 0 || after_s < 0)
        return CRON_NEVER;
    for (int64_t day = first / DAY_MINUTES; day < first / DAY_MINUTES + SEARCH_DAYS; day++) {
        for (bool fires = fires_on_day(cron, day); fires && minute < DAY_MINUTES; minute++)
            if (has_bit(cron->hours, minute / 60) && has_bit(cron->minutes, minute % 60))
                return (day * DAY_MINUTES + minute) * 60;
        minute = 0;
    }
    return CRON_NEVER;
}
