#pragma once
/* Tracks the remote primary of a standby cluster. */
#include "sidecar/postgres/probe/upstream.h"

struct remote_watch;

struct remote_watch *remote_watch_new(const struct pg_server *server, struct pg_conf *conf,
                                      struct upstream *upstream, const struct scan_result *found);
void remote_watch_free(struct remote_watch *watch);

/* Call once per cycle, after view->pg is filled. Sets view->remote, view->archive and view->drain. Asks the
 * remote for its timeline history when a stream begins, and while replication cannot continue. A foreign
 * remote is taken out of primary_conninfo. */
void remote_watch_update(struct remote_watch *watch, struct view *view);
/* True while the role is standby_leader, until the promotion is complete. */
bool remote_watch_is_standby_leader(const struct remote_watch *watch);
struct archive_survey *remote_watch_survey(const struct remote_watch *watch);
