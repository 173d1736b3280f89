#pragma once
/* What a repository holds, and which backup leads to a target. Pure. */
#include <stddef.h>

#include "base/text.h"
#include "cluster/archive.h"
#include "cluster/timeline.h"
#include "restore/target.h"

struct backup {
    char label[LIMIT_NAME];
    char last_segment[WAL_NAME_MAX];
    uint32_t tli;
    lsn_t end; /* the first consistent position */
    struct wall began;
    struct wall ended; /* rounded up, since pgBackRest records whole seconds */
    bool damaged;      /* pgBackRest saw page checksum errors while it took the backup */
};

/* After a major upgrade a stanza has several databases. This describes the newest. */
struct catalog {
    bool exists; /* the stanza does */
    char version[16];
    char archive_id[32];
    char last_segment
        [WAL_NAME_MAX];        /* of the timeline to follow, at first the highest; "": no WAL */
    struct wall last_archived; /* when that was stored; 0: unknown */
    size_t n;
    struct backup *backups; /* oldest first */
};

/* Reads `pgbackrest info --output=json` of one stanza. Errors: ERR_PROTOCOL; ERR_UNREACHABLE if
 * pgBackRest could not read the repository. */
enum err_code catalog_parse(const char *json, struct catalog *ret_catalog, struct err *err);
void catalog_done(struct catalog *catalog);

/* Of WAL files, as the backups' positions and file names imply. */
uint64_t catalog_segment_size(const struct catalog *catalog);

bool catalog_leads_to(const struct backup *backup, const struct timeline *timeline);
/* Drops the backups from which recovery cannot reach `timeline`. */
void catalog_follow(struct catalog *catalog, const struct timeline *timeline);

/* The backup to start from; for a restore point, the first to try. The catalog must not be empty.
 * Errors: ERR_INVALID, which says where the target lies; the caller adds the window. */
enum err_code catalog_choose(const struct catalog *catalog, const struct target *target,
                             struct wall now, size_t *ret_index, struct err *err);

/* No index says which backup precedes a restore point. After a miss, the search goes back in
 * doubling steps. `missed` must not be 0. */
size_t catalog_earlier(const struct catalog *catalog, size_t missed);

/* The recoverable window in words. `end`: what recovery found there, or NULL. */
void catalog_window(const struct catalog *catalog, const char *end, struct text *to);

/* The parts of a WAL file name. Positions are ordered, whatever the segment size; 0: no such name. */
uint32_t segment_timeline(const char *name);
uint64_t segment_position(const char *name);
