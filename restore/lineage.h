#pragma once
/* Determines which timeline in a WAL archive belongs to the source cluster. Does no I/O.
 *
 * The highest number is not enough: a copy that was restored with archiving on pushes a new
 * timeline into the same archive. The cluster therefore records its own promotions. Without a
 * record, a parent timeline that continues is the sign of a copy. All times that are compared for
 * this come from the repository. */
#include "cluster/restore_mark.h"
#include "restore/catalog.h"

/* A timeline that has WAL in the archive. */
struct branch {
    struct timeline history;
    struct wall created; /* when its history file was stored; 0: there is none */
    char last_segment[WAL_NAME_MAX];
    struct wall last_archived;
    struct restore_mark restore; /* the last restore in place in its history */
};

struct lineage {
    size_t n;
    struct branch *branches; /* sorted by timeline ID */
    uint32_t newest_history; /* the highest timeline with a history file */
};

/* Returns NULL if the archive has no WAL of this timeline. */
const struct branch *lineage_find_timeline(const struct lineage *lineage, uint32_t tli);

/* Chooses the newest timeline that is not known to belong to a copy. `catalog` must hold all
 * backups, and at least one. Returns ERR_CONFLICT, with the alternatives in the message, if the
 * archive is ambiguous. */
enum err_code lineage_choose_timeline(const struct lineage *lineage, const struct catalog *catalog,
                                      uint32_t *ret_tli, struct err *err);

/* Returns the timeline that the last restore in place in the branch's history began, or 0. Also 0 if
 * an earlier timeline has been backed up since: its cluster lives, so the restore may be a copy's. */
uint32_t lineage_abandoned_before(const struct branch *branch, const struct catalog *catalog);
/* Returns the timeline that the last restore in place before `tli` has abandoned, or NULL. */
const struct branch *lineage_find_abandoned(const struct lineage *lineage, uint32_t tli);
/* Returns the timeline that has the cluster's data as it was at `time`: `tli`, or an abandoned one. */
uint32_t lineage_timeline_at(const struct lineage *lineage, uint32_t tli, struct wall time);
/* Returns ERR_CONFLICT if that search has ended on `tli` for lack of an abandoned timeline's WAL, while
 * an earlier restore may have served at `time`. */
enum err_code lineage_check_time(const struct lineage *lineage, uint32_t tli, struct wall time,
                                 struct err *err);

/* Returns ERR_CONFLICT if timeline `tli` may belong to a restored copy. */
enum err_code lineage_check_timeline(const struct lineage *lineage, const struct catalog *catalog,
                                     uint32_t tli, struct err *err);
