#pragma once
/* Notices a skipped timeline number that may have broken an archive which pg_receivewal fills.
 *
 * Recovery stops at the first number without a history file, and the files of skipped numbers reach
 * only the archive that archive_command writes (V3). An archive of streamed WAL therefore needs a new
 * base backup. pgvigil cannot see that archive, so doctor warns until an administrator acknowledges
 * the skip. A member notes such a client in pgvigil/receiver, so that the warning outlasts it. No I/O. */
#include "sidecar/api/state.h"
#include "sidecar/core/view/view.h"
#include "sidecar/facts/pg_facts.h"

/* Returns the newest skip in this member's history if it calls for a warning; otherwise `id` is "".
 * `record` is the value of pgvigil/receiver, and `acknowledged` the setting; both may be NULL. */
struct api_timeline_skip timeline_skip_find(const struct view *view, const struct pg_facts *facts,
                                            const char *record, const char *acknowledged);

/* Appends the value that pgvigil/receiver should have, or nothing to leave that key alone. */
void timeline_skip_write_record(struct text *to, const struct api_timeline_skip *skip);
