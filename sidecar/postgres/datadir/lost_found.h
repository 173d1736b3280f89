#pragma once
/* lost+found in a data directory that is the root of a file system. Its contents are never removed here.
 * Thread pool only. */
#include "sidecar/postgres/datadir/place.h"

/* pg_basebackup and pg_rewind fail on a directory that they cannot read, and mkfs makes this one for root
 * only. Replaces an empty one by one of this user's; logs what cannot be repaired. */
void lost_found_make_readable(const struct place *place);

/* Restore programs want an empty directory: an empty lost+found is away while a user's command runs. */
void lost_found_hide(const struct place *place);
void lost_found_restore(const struct place *place);
