#pragma once
/* Finds what a crashed primary may have changed in its files ahead of its WAL (W3). Blocks: thread
 * pool only. */
#include "base/limits.h"
#include "base/text.h"
#include "postgres/controldata.h"

enum {
    LEFTOVERS_QUERY_MAX = 48000, /* it must fit into a request to the guard */
    LEFTOVERS_SQL_MAX = 16 << 20,
};

struct leftovers {
    /* A file whose number the successor may assign again; "": none. */
    char unreserved[LIMIT_PATH];
    /* Queries for the successor, one on each line. All return true if its WAL has made all other
     * such changes. */
    struct text sql;
};

/* Returns the end of the reserved OIDs after a NEXTOID record. */
uint32_t leftovers_advance_oid_limit(uint32_t limit, uint32_t next);

/* `oid_limit` is the checkpoint's next OID, or a later one from the WAL. `found->sql` must be initialized.
 * Fails unless everything could be read. */
enum err_code leftovers_find(const char *data, const struct controldata *control,
                             uint32_t oid_limit, struct leftovers *found, struct err *err);
