#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "cluster/failover.h"

/* A parsed timestamp, in the local time of its zone. */
struct timestamp {
    int year, month, day;
    int64_t days; /* since 1970-01-01 */
    int64_t us;   /* microseconds since midnight */
    int64_t zone_min;
};

/* Parses exactly `digits` digits and advances `*text`. */
static bool parse_digits(const char **text, size_t digits, int *ret_number)
{
    int number = 0;
    for (size_t i = 0; i < digits; i++) {
        char c = (*text)[i];
        if (c < '0' || c > '9')
            return false;
        number = number * 10 + (c - '0');
    }
    *text += digits;
    *ret_number = number;
    return true;
}

static bool skip_one_of(const char **text, const char *accepted)
{
    if (**text == '\0' || strchr(accepted, **text) == NULL)
        return false;
    (*text)++;
    return true;
}

/* Days since 1970-01-01 of a date in the Gregorian calendar. */
static int64_t days_since_epoch(int year, int month, int day)
{
    int64_t y = month <= 2 ? year - 1 : year;
    int64_t era = y / 400;
    int64_t year_of_era = y - era * 400;
    int64_t shifted = month > 2 ? month - 3 : month + 9; /* March is the first month */
    int64_t day_of_year = (153 * shifted + 2) / 5 + day - 1;
    int64_t day_of_era = year_of_era * 365 + year_of_era / 4 - year_of_era / 100 + day_of_year;
    return era * 146097 + day_of_era - 719468;
}

/* Sets the timestamp's date. Returns false if it is invalid. */
static bool set_date(struct timestamp *timestamp, int year, int month, int day)
{
    if (year < 1970 || month < 1 || month > 12 || day < 1)
        return false;
    int64_t first = days_since_epoch(year, month, 1);
    int64_t next =
        month == 12 ? days_since_epoch(year + 1, 1, 1) : days_since_epoch(year, month + 1, 1);
    timestamp->year = year;
    timestamp->month = month;
    timestamp->day = day;
    timestamp->days = first + day - 1;
    return timestamp->days < next;
}

/* Parses one of the three-letter names in `names`. Returns its 1-based index, or 0 if none
 * matches. */
static int parse_abbreviation(const char **text, const char *names)
{
    for (int i = 0; names[i] != '\0'; i += 3)
        if (strncasecmp(*text, names + i, 3) == 0) {
            *text += 3;
            return i / 3 + 1;
        }
    return 0;
}

/* Parses "Sat, 31 Jan 2026", as `date -R` and email write it. The day of the week is optional. */
static bool parse_mail_date(const char **text, struct timestamp *ret_timestamp)
{
    int year, day;
    if (parse_abbreviation(text, "MonTueWedThuFriSatSun") != 0 &&
        (!skip_one_of(text, ",") || !skip_one_of(text, " ")))
        return false;
    if ((!parse_digits(text, 2, &day) && !parse_digits(text, 1, &day)) || !skip_one_of(text, " "))
        return false;
    int month = parse_abbreviation(text, "JanFebMarAprMayJunJulAugSepOctNovDec");
    return skip_one_of(text, " ") && parse_digits(text, 4, &year) &&
           set_date(ret_timestamp, year, month, day);
}

/* Parses 2026-01-31, 20260131, or a date in email format. */
static bool parse_date(const char **text, struct timestamp *ret_timestamp)
{
    int year, month, day;
    if (!parse_digits(text, 4, &year))
        return parse_mail_date(text, ret_timestamp);
    bool extended = skip_one_of(text, "-");
    if (!parse_digits(text, 2, &month) || (extended && !skip_one_of(text, "-")) ||
        !parse_digits(text, 2, &day))
        return false;
    return set_date(ret_timestamp, year, month, day);
}

/* Parses the digits after the decimal point as microseconds, ignoring any beyond six. */
static bool parse_fraction(const char **text, int64_t *ret_us)
{
    int64_t us = 0, weight = 100000;
    if (**text < '0' || **text > '9')
        return false;
    for (; **text >= '0' && **text <= '9'; (*text)++) {
        us += weight * (**text - '0');
        weight /= 10;
    }
    *ret_us = us;
    return true;
}

static bool parse_time(const char **text, int64_t *ret_us)
{
    int hour, minute, second = 0;
    int64_t fraction = 0;
    if (!parse_digits(text, 2, &hour))
        return false;
    bool extended = skip_one_of(text, ":");
    if (!parse_digits(text, 2, &minute))
        return false;
    if (extended ? skip_one_of(text, ":") : **text >= '0' && **text <= '9') {
        if (!parse_digits(text, 2, &second))
            return false;
        if (skip_one_of(text, ".,") && !parse_fraction(text, &fraction))
            return false;
    }
    *ret_us = ((int64_t)hour * 3600 + minute * 60 + second) * 1000000 + fraction;
    return hour < 24 && minute < 60 && second < 60;
}

/* Parses Z, UTC, GMT, +hh, +hhmm or +hh:mm. */
static bool parse_zone(const char **text, int64_t *ret_min)
{
    int hours, minutes = 0;
    if (strcmp(*text, "UTC") == 0 || strcmp(*text, "GMT") == 0)
        *text = "Z";
    if (skip_one_of(text, "Zz")) {
        *ret_min = 0;
        return true;
    }
    int64_t sign = **text == '-' ? -1 : 1;
    if (!skip_one_of(text, "+-") || !parse_digits(text, 2, &hours))
        return false;
    if ((skip_one_of(text, ":") || **text != '\0') && !parse_digits(text, 2, &minutes))
        return false;
    *ret_min = sign * ((int64_t)hours * 60 + minutes);
    return hours < 24 && minutes < 60;
}

static enum iso_verdict parse_timestamp(const char *text, struct timestamp *ret_timestamp)
{
    if (!parse_date(&text, ret_timestamp) || !skip_one_of(&text, "Tt ") ||
        !parse_time(&text, &ret_timestamp->us))
        return ISO_BAD;
    if (*text == '\0')
        return ISO_NO_ZONE;
    skip_one_of(&text, " ");
    return parse_zone(&text, &ret_timestamp->zone_min) && *text == '\0' ? ISO_OK : ISO_BAD;
}

enum iso_verdict iso_parse(const char *text, struct wall *ret_wall)
{
    struct timestamp timestamp;
    enum iso_verdict verdict = parse_timestamp(text, &timestamp);
    if (verdict == ISO_OK)
        ret_wall->ms = timestamp.days * 86400000 + timestamp.us / 1000 - timestamp.zone_min * 60000;
    return verdict;
}

enum iso_verdict iso_normalize(const char *text, char ret_text[CLOCK_ISO_MAX])
{
    struct timestamp timestamp;
    enum iso_verdict verdict = parse_timestamp(text, &timestamp);
    if (verdict != ISO_OK)
        return verdict;
    char all[96], fraction[12] = "";
    int second = (int)(timestamp.us / 1000000), us = (int)(timestamp.us % 1000000);
    int zone = (int)llabs(timestamp.zone_min);
    if (us != 0)
        (void)snprintf(fraction, sizeof(fraction), ".%06d", us);
    (void)snprintf(all, sizeof(all), "%04d-%02d-%02dT%02d:%02d:%02d%s%c%02d:%02d", timestamp.year,
                   timestamp.month, timestamp.day, second / 3600, second / 60 % 60, second % 60,
                   fraction, timestamp.zone_min < 0 ? '-' : '+', zone / 60, zone % 60);
    (void)text_copy(ret_text, CLOCK_ISO_MAX, all);
    return ISO_OK;
}
