#pragma once
/* The backups in a repository, and the choice of one for a recovery target. Does no I/O. */
#include <jansson.h>
#include <stddef.h>

#include "base/text.h"
#include "cluster/archive.h"
#include "cluster/timeline.h"
#include "restore/target.h"

struct backup {
    char label[LIMIT_NAME];
    char first_segment[WAL_NAME_MAX], last_segment[WAL_NAME_MAX];
    uint32_t tli;
    lsn_t end; /* the first consistent position */
    struct wall began;
    struct wall ended; /* rounded up, since pgBackRest records whole seconds */
    bool damaged;      /* it has page checksum errors, or lacks a file that the primary had lost */
    bool overdue;      /* the WAL after it has expired */
    uint64_t size;     /* of the restored files */
};

/* The backups and WAL of one generation of a stanza (pgbackrest/stanza.h). */
struct catalog {
    bool exists;   /* the stanza exists */
    bool outdated; /* a major upgrade has begun a later generation */
    char version[16];
    /* The newest backup of an earlier generation, and its version; "": none. */
    char earlier_label[LIMIT_NAME], earlier_version[16];
    int64_t later_from_s; /* the end of the first backup of a later generation; 0: none */
    char archive_id[32];
    uint64_t system_id;
    char last_segment
        /* The last archived WAL file of the timeline to follow, initially the highest timeline; ""
         * if there is no WAL. */
        [WAL_NAME_MAX];
    struct wall last_archived; /* when last_segment was archived; 0 if unknown */
    int64_t window_from_s;     /* where the recoverable window begins; 0: there is none */
    size_t n;
    struct backup *backups; /* oldest first */
    json_t *promotions;     /* the "timelines" of all BACKUP_PROMOTIONS_ANNOTATIONs; may be NULL */
};

/* A backup's label, a time or an LSN selects the generation. For a restore point, the programs'
 * version does. The target "latest" always means the current one: outdated programs must not bring
 * back the data from before an upgrade unnoticed. */
struct generation_wish {
    const struct target *target;
    int major; /* of the programs; 0: any */
};

/* Reads `pgbackrest info --output=json` of one stanza. Errors: ERR_PROTOCOL; ERR_UNREACHABLE if
 * pgBackRest could not read the repository. Without `wish`, reads the current generation. */
enum err_code catalog_parse(const char *json, const struct generation_wish *wish,
                            struct catalog *ret_catalog, struct err *err);
void catalog_done(struct catalog *catalog);

/* Infers the WAL segment size from the backups' end LSNs and WAL file names. */
uint64_t catalog_segment_size(const struct catalog *catalog);

/* True if the target lies after the last WAL of an outdated generation. Since it has selected that
 * generation, no backup of a later one leads to it either. */
bool catalog_target_follows_upgrade(const struct catalog *catalog, const struct target *target);

/* True if the cluster has recorded that it was promoted to this timeline. */
bool catalog_records_promotion(const struct catalog *catalog, const struct timeline *timeline);

bool backup_leads_to_timeline(const struct backup *backup, const struct timeline *timeline);
/* Drops the backups from which recovery cannot reach `timeline`. */
void catalog_filter_by_timeline(struct catalog *catalog, const struct timeline *timeline);

/* Chooses the backup to start from; for a restore point, the first one to try. The catalog must not
 * be empty. Returns ERR_INVALID if no backup fits the target, and the caller then appends the
 * recoverable window to the message. */
enum err_code catalog_choose_backup(const struct catalog *catalog, const struct target *target,
                                    struct wall now, size_t *ret_index, struct err *err);

/* Returns the index of the next backup to try after backup `missed` did not reach a restore point.
 * The repository does not record which backup precedes one, so the search goes back in doubling
 * steps. `missed` must not be 0. */
size_t catalog_next_earlier_backup(const struct catalog *catalog, size_t missed);

/* Extract the parts of a WAL file name, or return 0 for an invalid name. Positions can be compared
 * regardless of the segment size. */
uint32_t segment_timeline(const char *name);
uint64_t segment_position(const char *name);
