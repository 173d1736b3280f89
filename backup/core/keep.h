#pragma once
/* Decides which backups stay, whatever the retention says. No I/O. */
#include <stddef.h>
#include <stdint.h>

#include "cluster/backup.h"

struct keep_facts {
    bool just_upgraded; /* the only full backup of this version is the one after the upgrade */
    bool verification_failed;
    bool damaged; /* no sound full backup follows a damaged one */
    bool has_sound;
};

/* True if nothing may expire, because that could remove the last sound backup. */
bool keep_all_backups(struct keep_facts facts);

struct full_backup {
    uint32_t timeline;
    bool extra;      /* the first after a restore in place */
    bool begins_try; /* that restore was no undo, whose backup may be the only one past a gap */
    bool same_point; /* that restore returned to the same WAL position as the last one */
    bool abandoned;  /* it does not lead to the present data */
    bool damaged;
    bool in_window;
    bool verified; /* it, or one that depends on it, is the last that was verified */
};

struct full_backups {
    size_t n;
    struct full_backup backup[BACKUP_LISTED_MAX]; /* oldest first */
    uint32_t restored;                            /* the timeline that the last restore began */
    uint32_t original;                            /* the one that its first try left; 0: none */
};

/* True if the full backup `at` may expire when a restore in place is finished, whatever the retention.
 *
 * Each restore is followed by a full backup. An administrator who looks for the right point leaves
 * several that nobody needs:
 *
 *   full F1, try T1, try T2, undo U1     T1 and T2 go; F1 and U1 stay
 *   full F1, try T1, try T2              T1 goes; T2 leads to the present data
 *
 * A scheduled backup that was taken during T1 goes with T1. A try stays if it is the last verified
 * backup, or if no backup like F1 precedes it: one that is sound, leads to the present data, and can
 * begin the recoverable window.
 *
 * The result R of an earlier, finished restore has been in service, so it is no try:
 *
 *   full F1, restore R1, try T1          R1 stays, although T1 has abandoned it
 *
 * The exception is a database that is reset to one WAL position again and again, as for tests:
 *
 *   full F1, reset R1, reset R2, try T1  R1 goes if all three returned to the same position; R2 stays
 */
bool keep_releases_try(const struct full_backups *all, size_t at);
