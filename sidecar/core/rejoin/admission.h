#pragma once
/* The one way onto a later timeline for a crashed primary, and for a standby with a record past the
 * fork (W3). While it is held, PostgreSQL keeps it on its own timeline. It can replay, vote, send WAL
 * and be promoted there, so nothing depends on when these rules act. */
#include "sidecar/core/decide.h"

/* What pg_waldump has shown about a stopped server's WAL at the fork. */
enum search_result {
    FORK_SEARCH_NOT_RUN,
    FORK_SEARCH_FAILED,
    FORK_SEARCH_NO_RECORD,
    FORK_SEARCH_RECORD,
};
/* The result of the last search, for whichever fork it was. */
enum search_result fork_search_result(const struct view *view);

/* A stopped standby's WAL has yet to be searched for a record past the fork. */
bool admission_needs_search(const struct view *view);
/* The server is held, or is a stopped standby with such a record, whose next start holds it. */
bool admission_holds(const struct view *view);

/* Must the standby start without restore_command? With it, a start could take a later timeline from
 * the archive, and never meet the records past the fork whose effects its files keep. Once it runs,
 * PostgreSQL replays its own WAL before it looks for a timeline. */
bool admission_defers_archive(const struct view *view);

/* Only ADMISSION_GRANTED lets a start end the hold. */
enum admission admission_of(const struct view *view);

/* The member, or REMOTE_NAME, that a held server is compared with; the history for that, or
 * NULL; and where it forks. */
const char *admission_source(const struct view *view);
const struct timeline *admission_history(const struct view *view);
lsn_t admission_fork_lsn(const struct view *view);

/* Once per cycle. Keeps a stopped server's verdict for the time that it runs. */
void admission_update_memory(struct view *view);

/* Might the archive have commits of a later timeline, which this held server cannot replay? */
bool admission_withholds_archive(const struct view *view);
