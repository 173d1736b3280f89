#pragma once
/* Keeps a finding of damage in the data directory, so that it lasts as long as the data (H2).
 * Blocks: thread pool only. */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/limits.h"

enum { LOST_FILES_MAX = 256 };

/* A relation's file that was missing, and when. Replay creates it again without its pages. */
struct lost_file {
    int64_t database, filenode, at_s;
    int64_t segment; /* the first that was lost */
};

struct damage {
    char text[LIMIT_REASON]; /* "": none */
    int64_t database;        /* its OID; 0: the list of databases */
    size_t n_lost;
    struct lost_file lost[LOST_FILES_MAX];
    bool untracked; /* further files were lost, so no search can show that the data is sound */
};

/* Both return whether they have succeeded. A missing file is no damage. */
bool damage_file_read(const char *data, struct damage *ret_damage);
bool damage_file_write(const char *data, const struct damage *damage);
