#pragma once
/* Finds a postmaster that runs on the data directory without being the guard's child
 * (core/operations/pause.h). It is looked for every second while the guard has no child. The probe then
 * queries it for its role. */
#include "sidecar/postgres/datadir/scan.h"

struct unmanaged;

struct unmanaged *unmanaged_new(const struct pg_server *server, struct datadir_scan *scan);
void unmanaged_free(struct unmanaged *unmanaged);

/* Once per cycle, after view->pg is filled. Sets view->pg.unmanaged and unmanaged_primary. */
void unmanaged_update(struct unmanaged *unmanaged, struct view *view);
bool unmanaged_running(const struct unmanaged *unmanaged);
/* Records whether a postmaster that the guard did not start is running, as found by a step. */
void unmanaged_set_running(struct unmanaged *unmanaged, bool running);
