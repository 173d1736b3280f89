#pragma once
/* The cluster's record of which WAL files are archived. A standby does not archive, so after a
 * failover PostgreSQL never retries the files that the old primary had not archived. The leader
 * therefore records its archiver's progress in etcd, and its successor archives the remaining
 * files. */
#include <stddef.h>
#include <stdint.h>

#include "cluster/keys.h"
#include "cluster/timeline.h"

/* PostgreSQL never uses segment number 0, so it stands for the timeline's history file. */
enum { WAL_HISTORY = 0, WAL_NAME_MAX = 64, ARCHIVE_RANGES_MAX = 32 };

struct wal_file {
    uint32_t tli;
    uint64_t segment;
};

const char *wal_file_name(struct wal_file file, uint64_t segment_size, char ret_name[WAL_NAME_MAX]);
/* Returns false unless `name` is that of a WAL segment or a history file. */
bool wal_file_parse(const char *name, uint64_t segment_size, struct wal_file *ret_file);

struct wal_range {
    uint32_t tli;
    uint64_t from, to; /* `to` is excluded */
};

/* The archive ledger: which WAL files still need archiving. The leader writes it to etcd. */
struct archive_ledger {
    uint32_t tli;         /* timeline of the leader that wrote it; 0: archiving is off */
    uint64_t since;       /* first segment that the ledger covers */
    uint64_t next;        /* oldest segment that the leader's archiver has not archived */
    bool history_pending; /* the history file of `tli` is not archived yet */
    size_t n;
    struct wal_range pending[ARCHIVE_RANGES_MAX]; /* left by earlier primaries, oldest first */
    /* Files up to this timeline may be unarchived but did not fit in `pending`; 0: none. */
    uint32_t untracked;
    uint32_t histories; /* each skipped timeline up to this one has a history file in the archive */
    uint32_t reported;  /* a skipped timeline whose leader had reported that file as archived */
    uint32_t foreign;   /* highest timeline that another server has archived above `tli`; 0: none */
    /* After a restore in place: the earlier segment at which archiving began, or 1 if that is not
 * known. 0: it began at `since`. */
    uint64_t began;
};

/* A former primary's archiving progress, which it writes to etcd under its lease. */
struct archive_report {
    uint32_t tli;
    uint64_t next; /* every earlier file of that timeline is archived */
    bool busy;     /* the member is archiving the rest itself */
};

/* Moves the ledger to `timeline` after a promotion. Files that the previous leader had not archived
 * become pending. */
void ledger_advance_timeline(struct archive_ledger *ledger, const struct timeline *timeline,
                             uint64_t segment_size);
/* Returns a skipped timeline whose history file must be archived, or 0. Recovery looks for the
 * latest timeline only up to the first number that has none. */
uint32_t ledger_next_skipped(const struct archive_ledger *ledger, const struct timeline *timeline);
/* Removes files from the pending ranges. They stay pending if that would need too many ranges. */
void ledger_remove(struct archive_ledger *ledger, struct wal_range done);
/* Returns the pending file that follows `after`, wrapping around. At least one must be pending. */
struct wal_file ledger_next_pending(const struct archive_ledger *ledger, struct wal_file after);
uint64_t ledger_count_pending(const struct archive_ledger *ledger);
/* The oldest segment that may not be in the archive. */
uint64_t ledger_oldest_needed(const struct archive_ledger *ledger);
/* Whether the file is known to be archived. `timeline` is the history that this member follows. */
bool ledger_is_archived(const struct archive_ledger *ledger, const struct timeline *timeline,
                        uint64_t segment_size, struct wal_file file);
