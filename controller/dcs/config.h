#pragma once
/* What the controller needs to know of /config, read by the members' rules. */
#include <jansson.h>

#include "controller/core/view.h"

/* `view->configured` says whether the key exists. `config` is NULL if it does not, or is no JSON.
 * `view->sync_count` is the last one or 0; like the members, an invalid entry keeps the former. */
void dcs_read_config(const json_t *config, struct cluster_view *view);
