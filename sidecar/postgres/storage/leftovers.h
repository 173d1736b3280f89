#pragma once
/* Finds what a crashed primary may have changed in its files ahead of its WAL (W3). Blocks: thread
 * pool only. */
#include "base/limits.h"
#include "base/text.h"
#include "postgres/controldata.h"

enum { LEFTOVERS_SQL_MAX = 48000 }; /* it must fit into a request to the guard */

struct leftovers {
    /* A file whose number the successor may assign again; "": none. */
    char unreserved[LIMIT_PATH];
    /* A query for the successor, which returns true if its WAL has made all other such changes. */
    struct text sql;
};

/* `found->sql` must be initialized. Fails unless everything could be read. */
enum err_code leftovers_find(const char *data, const struct controldata *control,
                             struct leftovers *found, struct err *err);
