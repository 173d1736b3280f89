#pragma once
/* Runs the survey of a standby cluster's archive (core/remote/archive_survey.h), and keeps dismissed
 * timelines from PostgreSQL. */
#include "sidecar/core/remote/archive_survey.h"
#include "sidecar/postgres/conf/conf_manager.h"

struct archive_watch;

struct archive_watch *archive_watch_new(const struct pg_server *server, struct pg_conf *conf,
                                        const struct scan_result *found);
void archive_watch_free(struct archive_watch *watch);

/* Once per cycle, after view->pg and view->remote are filled. Sets view->archive. */
void archive_watch_update(struct archive_watch *watch, struct view *view);
/* For the other modules that fetch histories. It lives as long as the watch. */
struct archive_survey *archive_watch_survey(struct archive_watch *watch);
