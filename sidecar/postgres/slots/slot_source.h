#pragma once
/* What a standby reads of the primary's logical slots in order to take them over: the query, and
 * its result. A result has as many slots as fit into the output of psql. */
#include <jansson.h>

#include "base/text.h"
#include "settings/slots.h"
#include "sidecar/postgres/slots/slot_files.h"

struct slot_source {
    lsn_t restart_lsn, confirmed_lsn;
    uint64_t catalog_xmin; /* with its epoch */
    bool synced;
    struct slot_file file;
    bool snapshot_too_large;
    size_t snapshot_len; /* 0: there is none, as for a slot that has never moved */
    unsigned char snapshot[LIMIT_SLOT_SNAPSHOT];
};

/* Asks for the slot `first`. With `failover`, also for the failover slots that follow it in the
 * order in which PostgreSQL synchronizes them. */
void slot_source_query(const char *first, bool failover, struct text *sql);
/* Returns a new reference, or NULL if the output is not that of the query. */
json_t *slot_source_parse(const char *output);
/* True if the result shows what the primary has under this name, which may be nothing. */
bool slot_source_covers(const json_t *result, const char *name);
/* False if the result has no usable slot of this name, database and plugin. */
bool slot_source_read(const json_t *result, const struct slot_spec *slot,
                      struct slot_source *ret_source);
