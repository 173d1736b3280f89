#pragma once
/* Which timeline of an archive is the cluster's own. Pure.
 *
 * The highest number is not enough: a copy that was restored with archiving on pushes a new timeline
 * into the same archive. What tells it from a failover is that the timeline it left went on. All times
 * that are compared for this are the repository's. */
#include "restore/catalog.h"

/* A timeline of which the archive has WAL. */
struct branch {
    struct timeline history;
    struct wall created; /* when its history file was stored; 0: there is none */
    char last_segment[WAL_NAME_MAX];
    struct wall last_archived;
};

struct lineage {
    size_t n;
    struct branch *branches; /* by number */
};

/* NULL if the archive has no WAL of it. */
const struct branch *lineage_find(const struct lineage *lineage, uint32_t tli);

/* The newest timeline that is not known to be a copy's. `catalog` has all backups, at least one.
 * Errors: ERR_CONFLICT, which names the choice, if the archive leaves that in doubt. */
enum err_code lineage_choose(const struct lineage *lineage, const struct catalog *catalog,
                             uint32_t *ret_tli, struct err *err);

/* The same doubt about one timeline, such as that of the latest backup. */
enum err_code lineage_check(const struct lineage *lineage, const struct catalog *catalog,
                            uint32_t tli, struct err *err);
