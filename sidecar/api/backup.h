#pragma once
/* Backups in the REST API. */
#include "sidecar/api/routes.h"

api_handler_fn api_get_backup;
api_handler_fn api_post_backup;
/* The backup status for unauthenticated replies. New reference; NULL: backups are not enabled. */
json_t *backup_summary(const struct api_state *state);

struct backup_gauge {
    const char *name, *help;
    uint64_t value;
};
enum { BACKUP_GAUGES_MAX = 16 };
/* Fills `ret` and returns the number of gauges, which is 0 except on a primary with backups. */
size_t backup_gauges(const struct api_state *state, struct backup_gauge ret[BACKUP_GAUGES_MAX]);
