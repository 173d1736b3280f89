#pragma once
/* The list of a member's lost files (H2), and its form in member.lost. No I/O. */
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
    char inherited[LIMIT_REASON]; /* the digest of those files, from a clone's source; or "" */
};

void findings_add(struct damage *damage, struct lost_file file);
/* Does not depend on the order of the findings. */
uint64_t findings_digest(const struct damage *damage);
/* Writes them as member.lost. */
void findings_list(const struct damage *damage, char ret_list[LIMIT_REASON]);

/* Gives a clone the findings in its source's member.lost. A digest names no file, so they are
 * untracked until findings_match_inherited. */
void findings_inherit(struct damage *damage, const char *source_lost);
/* Returns true if the clone's own search has just found exactly the files of that digest. */
bool findings_match_inherited(struct damage *damage);
