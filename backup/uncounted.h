#pragma once
/* Abandoned backups, and the extra one after each restore in place, do not count toward the retention
 * (T3). pgBackRest counts every backup, so its limits are raised by their number. They expire when
 * they are older than every backup that is retained. Does no I/O. */
#include "cluster/backup.h"
#include "pgbackrest/stanza.h"
#include "program/subprocess.h"

/* pgBackRest's options repo-retention-*. 0: not set. */
struct retention_limits {
    long full, diff, archive;
    bool full_in_days;
    enum backup_type archive_type;
};

/* `history` is as for output_parse_catalog. */
bool uncounted_backups_exist(const struct stanza *stanza, json_t *history);
/* Sets the limits in `expire` that must differ from the configured ones. */
void uncounted_raise_limits(const struct stanza *stanza, json_t *history,
                            const struct retention_limits *limits, int64_t now_s,
                            struct command_line *expire);
