#pragma once
/* The questions of checkup.h. */
#include <stddef.h>

#include "cluster/alarm.h"

struct checkup_query {
    enum alarm_code alarm;
    /* Returns the finding as text; no row or NULL if all is well. */
    const char *sql;
    const char *before, *after; /* the message around the finding */
    unsigned rounds;            /* in a row that must have a finding */
};

enum { CHECKUP_COLLATIONS = 0, CHECKUP_CONNECTIONS = 6, CHECKUP_QUERIES = 9 };
extern const struct checkup_query checkup_queries[CHECKUP_QUERIES];
