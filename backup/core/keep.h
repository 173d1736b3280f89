#pragma once
/* Decides which backups stay, whatever the retention says. No I/O. */
#include <stdbool.h>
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

/* True if that backup belongs to an abandoned try, and an earlier backup stays that the recoverable
 * window can begin with. The result of an earlier restore has served, and is no try, unless the cluster has since been reset to the same point at least twice, and to no other. */
bool keep_releases_try(const struct full_backups *all, size_t at);
