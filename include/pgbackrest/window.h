#pragma once
/* The recoverable window, as the list of backups and a refused restore both report it. Times are in
 * seconds since 1970. */
#include "base/text.h"
#include "pgbackrest/stanza.h"

#define WINDOW_WORDS "The recoverable window is from "

/* The earliest target for a backup from `pgbackrest info`, which drops the fraction of its end. */
int64_t window_backup_end_s(const json_t *backup);
/* Returns where the window begins, given that it began at `from_s` (0: nowhere) for the backups before
 * this one. `usable` is false if the caller knows that WAL does not lead on from this backup. */
int64_t window_add_backup(int64_t from_s, const json_t *backup, const struct generation *generation,
                          bool usable);
/* Appends the words and the time, in the form of a target. */
void window_add_time(struct text *to, const char *words, int64_t time_s);
void window_describe(int64_t from_s, int64_t until_s, struct text *to);
