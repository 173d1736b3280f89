#pragma once
/* Searches the archive for missing WAL, from the oldest usable backup to the last file that the
 * cluster has archived. The cluster's own records cannot show a file that was deleted, discarded by
 * archive-push-queue-max, or sent to another repository.
 *
 * The search sweeps that range again and again, a few directories of 4 GB at a time. If the archive
 * cannot be listed, the last result stays. */
#include "backup/agent.h"

/* Updates "gap" in the primary's status. Call whenever the catalog has been read. */
void gap_search(struct agent *agent);
/* A longer turn, until a new primary has swept the range once. Call when nothing else waits. */
void gap_hasten_first_sweep(struct agent *agent);
bool gap_follows_last_backup(const struct agent *agent);
