#pragma once
/* Checks that a standby leader has all WAL before its promotion (core/remote/promotion.h). It asks the
 * remote for its WAL position, and then searches for the end of the archive
 * (core/remote/archive_end.h). */
#include "sidecar/core/remote/archive_survey.h"
#include "sidecar/postgres/datadir/scan.h"

struct drain;

/* The histories that it fetches go to `survey`. */
struct drain *drain_new(const struct pg_server *server, const struct scan_result *found,
                        struct archive_survey *survey);
void drain_free(struct drain *drain);

/* Once per cycle, after view->pg is filled. Sets view->drain. */
void drain_update(struct drain *drain, struct view *view);
