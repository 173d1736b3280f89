#pragma once
/* Chooses the timeline at which a member of a standby cluster with an archive starts (W3).
 *
 * It starts without restore_command, so recovery aims at the newest history in pg_wal. The archive's
 * later histories are put there first. The newest is then searched like any other, and removed again
 * unless it contains the local WAL. A hold could not be used instead, because only a server can end one. */
#include "sidecar/core/view/view.h"

/* Would this member read the archive once it starts, or has its promotion given up a history? */
bool archive_start_applies(const struct view *view);
/* It is stopped, and has yet to ask for the later histories. */
bool archive_start_asks(const struct view *view);
/* Must recovery not even see this history? A base backup starts with restore_command, and PostgreSQL
 * refuses that if the newest history lacks its checkpoint. `backup` is its timeline, or NULL. */
bool archive_start_bars(const struct branch_marks *branches, const struct timeline *history,
                        const struct timeline *backup, lsn_t position);
bool archive_start_bars_here(const struct view *view, const struct timeline *history);
/* Returns the timeline whose history must leave the stopped server's pg_wal, or 0. */
uint32_t archive_start_rejects(const struct view *view);
