#include "known_parameter.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "settings/option.h"

static bool has_choice(const char *choices, const char *choice)
{
    size_t len = strlen(choice);
    while (*choices != '\0') {
        size_t next = strcspn(choices, "|");
        if (next == len && strncasecmp(choices, choice, len) == 0)
            return true;
        choices += next;
        choices += *choices == '|';
    }
    return false;
}

/* Checks an enum value. PostgreSQL also accepts some that pg_settings does not list: all boolean
 * spellings if "on" is a choice, and the log levels "debug" and "info". */
static enum err_code check_enum(const struct known_parameter *parameter, const char *value,
                                struct err *err)
{
    bool truth;
    bool hidden_bool = has_choice(parameter->choices, "on") && option_parse_bool(value, &truth);
    bool hidden_level = has_choice(parameter->choices, "debug1") &&
                        (strcasecmp(value, "debug") == 0 || strcasecmp(value, "info") == 0);
    if (has_choice(parameter->choices, value) || hidden_bool || hidden_level)
        return ERR_OK;
    return err_set(err, ERR_INVALID, "expected one of %s, not %s", parameter->choices, value);
}

/* Converts `value` to `unit`, which may have a multiplier, as in "8kB" for blocks. */
static bool convert_to_unit(const char *value, const char *unit, double *ret_number)
{
    static const char byte_unit[] = "B", time_unit[] = "us";
    char *rest;
    double multiplier = strtod(unit, &rest);
    bool size = rest[strlen(rest) - 1] == 'B';
    int64_t base, number;
    char *end;

    /* A number without a unit is in the parameter's own unit. */
    *ret_number = strtod(value, &end);
    if (end == value)
        return false;
    if (*end == '\0')
        return true;
    char one[16] = "1";
    strncat(one, rest, sizeof(one) - 2);
    if (!option_parse_unit(one, size ? byte_unit : time_unit, &base) ||
        !option_parse_unit(value, size ? byte_unit : time_unit, &number))
        return false;
    *ret_number = (double)number / ((double)base * (multiplier > 0 ? multiplier : 1));
    return true;
}

static enum err_code check_number(const struct known_parameter *parameter, const char *value,
                                  struct err *err)
{
    double number;
    char *end;
    if (parameter->unit != NULL) {
        if (!convert_to_unit(value, parameter->unit, &number))
            return err_set(err, ERR_INVALID, "expected a number with a unit such as %s, not %s",
                           parameter->unit, value);
    } else {
        number = (double)strtoll(value, &end, 0); /* as the server does: 0640 is octal */
        if (end == value || *end != '\0')
            number = strtod(value, &end);
        if (end == value || *end != '\0')
            return err_set(err, ERR_INVALID, "expected a number, not %s", value);
    }
    /* The server rounds to an integer, so allow 0.5 beyond each limit. */
    double slack = parameter->kind == PARAMETER_INTEGER ? 0.5 : 0;
    if (!(number >= parameter->min - slack && number <= parameter->max + slack))
        return err_set(err, ERR_INVALID, "%s is outside the range of %.15g to %.15g%s%s", value,
                       parameter->min, parameter->max, parameter->unit == NULL ? "" : " ",
                       parameter->unit == NULL ? "" : parameter->unit);
    return ERR_OK;
}

enum err_code known_parameter_check(const struct known_parameter *parameter, const char *value,
                                    struct err *err)
{
    bool truth;
    switch (parameter->kind) {
    case PARAMETER_TEXT:
        return ERR_OK;
    case PARAMETER_BOOL:
        if (!option_parse_bool(value, &truth))
            return err_set(err, ERR_INVALID, "expected on or off, not %s", value);
        return ERR_OK;
    case PARAMETER_INTEGER:
    case PARAMETER_REAL:
        return check_number(parameter, value, err);
    case PARAMETER_ENUM:
        return check_enum(parameter, value, err);
    }
    return ERR_OK;
}

bool known_parameter_format(const struct known_parameter *parameter, const char *value,
                            struct text *to)
{
    static const char *const units[] = { "TB", "GB",  "MB", "kB", "B", "d",
                                         "h",  "min", "s",  "ms", "us" };
    double number;
    if (parameter->kind != PARAMETER_INTEGER || parameter->unit == NULL ||
        !convert_to_unit(value, parameter->unit, &number) || number < 1 || number > INT32_MAX)
        return false;
    char *unit, whole[48];
    long multiplier = strtol(parameter->unit, &unit, 10);
    (void)snprintf(whole, sizeof(whole), "%lld%s",
                   (long long)(number + 0.5) * (multiplier > 0 ? multiplier : 1), unit);
    for (size_t i = 0; i < sizeof(units) / sizeof(units[0]); i++)
        if (convert_to_unit(whole, units[i], &number) && number == (double)(int64_t)number) {
            text_addf(to, "%lld%s", (long long)number, units[i]);
            return true;
        }
    return false;
}
