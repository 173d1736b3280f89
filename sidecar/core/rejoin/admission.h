#pragma once
/* The one way for a former primary to become a standby (W3). While it is held, PostgreSQL keeps it
 * on its own timeline. It can replay, vote, send WAL and be promoted there, so nothing depends on
 * when these rules act. */
#include "sidecar/core/decide.h"

/* Only ADMISSION_GRANTED lets a start end the hold. */
enum admission admission_of(const struct view *view);

/* The member, or REMOTE_NAME, that a held server is compared with, and where its history forks. */
const char *admission_source(const struct view *view);
lsn_t admission_fork_lsn(const struct view *view);

/* Once per cycle. Keeps a stopped server's verdict for the time that it runs. */
void admission_update_memory(struct view *view);

/* Might the archive have commits of a later timeline, which this held server cannot replay? */
bool admission_withholds_archive(const struct view *view);
