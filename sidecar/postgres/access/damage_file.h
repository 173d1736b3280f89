#pragma once
/* Keeps a finding of damage in the data directory, so that it lasts as long as the data (H2).
 * Blocks: thread pool only. */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/limits.h"

enum { LOST_FILES_MAX = 256 };

struct lost_file {
    int64_t database; /* its OID; 0: the list of databases */
    int64_t filenode; /* 0: PostgreSQL cannot open the database */
    bool restorable;  /* no WAL was replayed since the file was last missing; not saved */
};

struct damage {
    char text[LIMIT_REASON];        /* "": none */
    char leader_lost[LIMIT_REASON]; /* the last leader's member.lost */
    size_t n_lost;
    struct lost_file lost[LOST_FILES_MAX];
    bool untracked; /* further files were lost, so no search can show that the data is sound */
};

/* All return whether they have succeeded. A missing file is no damage. */
bool damage_file_read(const char *data, struct damage *ret_damage);
bool damage_file_write(const char *data, const struct damage *damage);
/* Gives a clone the findings in its source's member.lost. A digest names none. */
bool damage_file_inherit(const char *data, const char *source_lost);
