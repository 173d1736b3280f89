#pragma once
/* Decides which backups stay, whatever the retention says. No I/O. */
#include <stdbool.h>
#include <stddef.h>

struct keep_facts {
    bool just_upgraded; /* the only full backup of this version is the one after the upgrade */
    bool verification_failed;
    bool damaged; /* no sound full backup follows a damaged one */
    bool has_sound;
};

/* True if nothing may expire, because that could remove the last sound backup. */
bool keep_all_backups(struct keep_facts facts);

struct full_backup {
    bool extra;     /* the first after a restore in place */
    bool abandoned; /* it does not lead to the present data */
    bool damaged;
    bool in_window;
    bool verified; /* it, or one that depends on it, is the last that was verified */
};

/* True if backups[at] belongs to an abandoned try, and an earlier backup stays that the recoverable
 * window can begin with. `backups` is ordered by time. */
bool keep_releases_try(const struct full_backup *backups, size_t at);
