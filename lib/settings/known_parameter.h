#pragma once
/* A catalog of PostgreSQL's built-in parameters. It lets a typo in /config be reported at once,
 * instead of preventing every server in the cluster from starting at its next restart. */

#include "base/err.h"
#include "base/text.h"

enum parameter_kind {
    PARAMETER_TEXT, /* anything */
    PARAMETER_BOOL,
    PARAMETER_INTEGER,
    PARAMETER_REAL,
    PARAMETER_ENUM, /* an enum; its values are listed in the row */
};

struct known_parameter {
    const char *name;
    enum parameter_kind kind;
    bool restart;        /* a change needs a restart */
    const char *unit;    /* unit of a number, such as "8kB" or "ms"; or NULL */
    double min, max;     /* in that unit, as of PostgreSQL 17 */
    const char *choices; /* values of an enum, as "a|b|c" */
    int since, until;    /* first version with and first version without it; 0 for no limit */
};

/* Looks up a name case-insensitively. Returns NULL unless it is a built-in parameter. */
const struct known_parameter *known_parameter(const char *name);
/* Checks that PostgreSQL 17 would accept the value. Errors: ERR_INVALID. */
enum err_code known_parameter_check(const struct known_parameter *parameter, const char *value,
                                    struct err *err);
/* Formats the value as SHOW does. Returns false and writes nothing unless it is a positive integer
 * setting that has a unit. */
bool known_parameter_format(const struct known_parameter *parameter, const char *value,
                            struct text *to);
