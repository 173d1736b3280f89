#pragma once
/* <data>.new: where a data directory is made before it is renamed into place (thread pool only). Our
 * mark is the first thing in it and the last that goes, so that what a crash leaves is always known
 * to be ours; whatever lies there without it is a person's and is refused. */
#include "base/err.h"
#include "sidecar/postgres/datadir/place.h"

/* An empty <data>.new with our mark; <data>.new/data does not exist. ERR_REFUSED: not ours. */
enum err_code fresh_prepare(const struct place *place, struct err *err);
/* Before each attempt to fill <data>.new/data: removes what the one before left. `own`: initdb or
 * pg_basebackup fills it, so that the WAL that it has elsewhere goes with it. Where other links lead to is
 * left alone, and told in the log. */
enum err_code fresh_begin(const struct place *place, bool own, struct err *err);
/* After fresh_begin with `own`: the tablespaces to be filled, "/space/PG_17_" in a line each. Those that are
 * empty now go with the data; "": none does. */
enum err_code fresh_expect(const struct place *place, const char *folders, struct err *err);
/* Before the data are moved into place: from then on, what they have elsewhere is in use. */
enum err_code fresh_disown(const struct place *place, struct err *err);
/* <data>.new/data is complete: "initdb" or "clone". */
enum err_code fresh_complete(const struct place *place, const char *kind, struct err *err);
/* Is a complete one of that kind there? */
bool fresh_is_complete(const struct place *place, const char *kind);
/* Renames it to <data>, which must be missing or empty; done before is fine. */
enum err_code fresh_adopt(const struct place *place, struct err *err);
/* Missing is fine. ERR_REFUSED: not ours. */
enum err_code fresh_remove(const struct place *place, struct err *err);
/* Deletes <data>: first moves it away in one step, so that no half of it is ever taken for a whole. */
enum err_code fresh_remove_data(const struct place *place, struct err *err);
