#pragma once
/* lost+found in a data directory that is the root of a file system. Its contents are never removed
 * here. Thread pool only. */
#include "sidecar/postgres/datadir/paths.h"

/* pg_basebackup and pg_rewind fail on a directory that they cannot read, and mkfs creates
 * lost+found for root only. Replaces an empty one with one that this user owns, and logs a warning
 * if that fails. */
void lost_found_make_readable(const struct pg_paths *paths);

/* Restore programs require an empty directory, so an empty lost+found is removed while a user's
 * command runs, and recreated afterwards. */
void lost_found_hide(const struct pg_paths *paths);
void lost_found_restore(const struct pg_paths *paths);
