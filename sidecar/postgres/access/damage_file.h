#pragma once
/* Keeps a finding of damage in the data directory, so that it lasts as long as the data (H2).
 * Blocks: thread pool only. */
#include <stdbool.h>
#include <stdint.h>

#include "base/limits.h"

struct damage {
    char text[LIMIT_REASON]; /* "": none */
    int64_t database;        /* its OID; 0: the list of databases */
    /* A relation's file that was missing, and when. Replay creates it again without its pages. */
    int64_t lost_database, lost_filenode, lost_at_s;
    bool untracked; /* a standby has lost further files, so no search can show that it is sound */
};

/* Both return whether they have succeeded. A missing file is no damage. */
bool damage_file_read(const char *data, struct damage *ret_damage);
bool damage_file_write(const char *data, const struct damage *damage);
